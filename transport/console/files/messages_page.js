// The live tail, and one message beside it.
import {h} from './dom.js';
import {inspector} from './inspector.js';
import {tailView} from './tail.js';
import {param, remember} from './url.js';
import {field, form, heading, input, select} from './widgets.js';

const caps = {25: '25 newest', 100: '100 newest', 500: '500 newest'};

/** show fills root with the page. */
export function show(root, params, signal) {
  const cap = () => Object.hasOwn(caps, param('cap')) ? param('cap') : '100';
  const apply = values => {
    remember(values);
    tail.restart();
  };
  const controls = form('row pad controls', apply,
    input('Topic or subtree', {name: 'filter', value: param('filter'), placeholder: 'shop/**'}),
    field('Keep', select(caps, cap(), {name: 'cap', onchange: () => controls.requestSubmit()})),
    h('button', 'Apply'));
  const {element, open} = inspector(() => tail.draw(), signal);
  const tail = tailView({cap: () => Number(cap()), open, controls}, signal);
  root.append(heading('Messages', 'The newest come first. Choose one to see all of it.'),
    h('div.split', tail.element, element));
}
