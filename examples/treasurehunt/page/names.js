// Text for people to read.

const adjectives = `Bold Merry Swift Clever Lucky Salty Brave Quiet Nimble Jolly Golden Wily Daring
  Gentle Rusty Sunny Misty Plucky Dapper Eager Noble Breezy Curious Mighty Sleepy Witty Scarlet
  Silver Stormy`.split(/\s+/);
const animals = `Otter Fox Parrot Badger Heron Lynx Turtle Puffin Gecko Walrus Raven Panda Koala
  Marten Falcon Lemur Beaver Ibis Tapir Wombat Magpie Seal Llama Hare Toucan Bison Crab Owl Moose
  Dolphin Yak`.split(/\s+/);

// playerName returns a name such as "Bold Otter". The lengths of the lists
// are different primes, so every pair comes up before one repeats.
export const playerName = (player) =>
  `${adjectives[player % adjectives.length]} ${animals[player % animals.length]}`;

// title turns "new-york" into "New York".
export const title = (name) =>
  name.replaceAll('-', ' ').replace(/\b\w/g, (c) => c.toUpperCase()).replace('Sao ', 'São ');

// count turns 1234567 into "1,234,567".
export const count = new Intl.NumberFormat('en', { maximumFractionDigits: 0 }).format;
