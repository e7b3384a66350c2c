// The actions on processors and groups.
import {call, change} from './api.js';
import {ask} from './dialog.js';
import {count, place, plural, visible} from './format.js';
import {toast} from './share.js';
import {facts, input, name} from './widgets.js';

const processorPath = name => `v1/processors/${encodeURIComponent(name)}`;

/** groupPath returns the path of a group in the API. */
export const groupPath = name => `v1/groups/${encodeURIComponent(name)}`;

// rewind asks for a position. A dry run resolves it, and its result is what the request sets.
function rewind(what, seq, path, effects, signal) {
  const plan = async (values, signal) => {
    const request = body => change('POST', `${path}/rewind`, body);
    const dry = await call(request({to: place(values.to), dry_run: true}), signal);
    const at = p => [`seq ${count(p.seq)} `, name(`(${p.position})`)];
    const step = dry.new.seq - dry.old.seq;
    const moves = step === 0 ? 'The position stays.' :
      `It goes ${step < 0 ? 'back' : 'ahead'} by ${plural(Math.abs(step), 'message')}. ` +
      `Those that match are ${step < 0 ? 'handled again' : 'never handled'}.`;
    return {
      say: [facts([['Old position', at(dry.old)], ['New position', at(dry.new)]]),
        `${moves} ${effects(dry)}`],
      request: request({to: dry.new.position, epoch: dry.old.epoch}),
    };
  };
  ask({
    title: `Set the position of ${what}?`, verb: 'Set position', danger: true, preview: true, plan,
    fields: input('To: a seq, a time, -5m, first or now', {name: 'to', value: seq}),
    done: r => `Moved from seq ${count(r.old.seq)} to seq ${count(r.new.seq)}.`,
  }, signal);
}

/** rewindProcessor sets the position of a processor. */
export const rewindProcessor = (p, signal) =>
  rewind(`processor ${visible(p.name)}`, p.seq, processorPath(p.name), dry =>
    `A running instance is stopped. This drops ${plural(dry.dropped_checkpoints.length,
      'checkpoint')}. Outputs that were published stay in the stream.`, signal);

/** rewindGroup sets the position of a group. */
export const rewindGroup = (g, signal) =>
  rewind(`group ${visible(g.name)}`, g.seq, groupPath(g.name), dry =>
    `This drops ${plural(dry.dropped_jobs, 'unfinished job')}.`, signal);

/** removeProcessor removes a processor, unless it has begun a new epoch meanwhile. */
export const removeProcessor = (p, signal) => ask({
  title: `Remove processor ${visible(p.name)}?`, verb: 'Remove', danger: true,
  plan: () => ({
    say: [`Its position, seq ${count(p.seq)}, and ${plural(p.checkpoints.length, 'checkpoint')} ` +
      'are lost for good, and a running instance is stopped. Its outputs stay in the stream.',
    p.holds_retention && 'Retention then drops the messages that were kept only for it.'],
    request: change('DELETE', processorPath(p.name), undefined, {epoch: p.epoch}),
  }),
  done: () => `Processor ${visible(p.name)} is removed.`,
}, signal);

/** removeGroup removes a group, and then leaves its page. */
export const removeGroup = (g, signal) => ask({
  title: `Remove group ${visible(g.name)}?`, verb: 'Remove', danger: true,
  plan: () => ({
    say: [`Its position, seq ${count(g.seq)}, and ${plural(g.jobs, 'unfinished job')} are lost ` +
      'for good. Messages and dead letters stay in the stream, but cannot be redriven.',
    g.holds_retention && 'Retention then drops the messages that were kept only for it.'],
    request: change('DELETE', groupPath(g.name)),
  }),
  done: () => {
    const text = `Group ${visible(g.name)} is removed.`;
    if (!signal.aborted) location.hash = '/readers';
    toast(text);
    return text;
  },
}, signal);

/** redriveGroup makes a job of one dead letter again, or of all if letter is null. */
export const redriveGroup = (g, letter, signal) => ask({
  title: `Redrive ${letter ? `dead letter ${count(letter.seq)}` : plural(g.dead, 'dead letter')}?`,
  verb: 'Redrive',
  plan: () => ({
    say: [`The members of ${visible(g.name)} get the original of each again, ` +
      `up to ${plural(g.settings.deliveries, 'time')}.`],
    request: change('POST', `${groupPath(g.name)}/redrive`,
      letter ? {letters: [letter.position]} : {all: true}),
  }),
  done: r => `${plural(r.redriven, 'dead letter')} redriven, ${count(r.skipped)} skipped.`,
}, signal);
