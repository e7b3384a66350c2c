package client

// ManyTopics is the number of topics from which on they are looked up when a batch is sealed.
const ManyTopics = manyTopics
