package vfs

import "io"

// File is an open file. ReadAt is safe for concurrent use, the other methods are not.
type File interface {
	io.ReaderAt
	io.Writer // appends to the file
	io.Closer

	// Sync makes all written bytes durable.
	Sync() error
	// Size returns the length of the file in bytes.
	Size() (int64, error)
	// Prefetch announces that a range will be read soon, so that the system can start to read it.
	// It never waits.
	Prefetch(offset, length int64)
	// Uncached lets later writes go past the system's cache, if they can: see LargeWrite. It is for
	// a file from Create.
	Uncached()
}

// Editable is an open file that is changed in place. ReadAt may be called at the same time as any
// other method. Writes go past the system's cache if they can: see LargeWrite.
type Editable interface {
	io.ReaderAt
	io.WriterAt
	io.Closer

	// Sync makes the content and the length of the file durable.
	Sync() error
	// Size returns the length of the file in bytes.
	Size() (int64, error)
	// Truncate changes the length of the file.
	Truncate(size int64) error
	// Reserve extends the file with zeros to at least size bytes, if the system can allocate them.
	// A sync is faster if the write before it has not changed the length.
	Reserve(size int64)
}

// FS is a file system. Names are paths of the operating system. If a file or folder does not exist,
// methods return an error that matches fs.ErrNotExist. All methods are safe for concurrent use.
type FS interface {
	// Create creates an empty file for reading and writing, or truncates an existing one.
	Create(name string) (File, error)
	// Open opens a file for reading at random offsets.
	Open(name string) (File, error)
	// OpenAppend opens a file for reading and for writing at its end. It creates the file if it
	// does not exist.
	OpenAppend(name string) (File, error)
	// Edit opens a file for reading and writing at any offset. It creates the file if it does not
	// exist.
	Edit(name string) (Editable, error)
	// Remove removes a file.
	Remove(name string) error
	// Rename renames a file. It replaces an existing file at the new name.
	Rename(from, to string) error
	// List returns the names of the files in a folder, without the folder, in byte order.
	List(dir string) ([]string, error)
	// MkdirAll creates a folder and its missing parents.
	MkdirAll(dir string) error
	// SyncDir makes the names in a folder durable.
	SyncDir(dir string) error
}
