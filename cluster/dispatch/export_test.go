package dispatch

// SetMaxJobs lowers the limit of unfinished jobs. There must be no group yet.
func (d *Dispatcher) SetMaxJobs(n int) { d.o.maxJobs = n }
