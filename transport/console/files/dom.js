// Makes and updates elements. Data only ever becomes text or the value of an attribute.

/**
 * h makes an element. The tag may have classes: 'p.note.bad'. Attributes are optional: those named
 * on... are handlers, `style` is an object, and false, null and undefined are left out. Children
 * are nodes, texts, numbers and lists of them; false, null, undefined and '' are left out.
 */
export function h(tag, ...children) {
  const [name, ...classes] = tag.split('.');
  const element = document.createElement(name);
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  element.handlers = {};
  for (const [key, value] of Object.entries(attributes)) {
    if (value === false || value == null) continue;
    if (key.startsWith('on')) element[key] = element.handlers[key] = value;
    else if (key === 'style') Object.entries(value).forEach(p => element.style.setProperty(...p));
    else element.setAttribute(key, value === true ? '' : value);
  }
  element.classList.add(...classes);
  element.append(...nodes(children));
  return element;
}

/**
 * render makes the children of parent look like the given ones, which must be new. It changes only
 * what differs, so focus, selection, scroll positions and open <details> stay. Elements of a list
 * that changes need a unique attribute `data-key`.
 */
export function render(parent, ...children) {
  const wanted = nodes(children);
  const keys = new Set(wanted.map(keyOf));
  const keyed = new Map();
  for (const old of [...parent.children].filter(keyOf)) {
    if (keys.has(keyOf(old))) keyed.set(keyOf(old), old);
    else old.remove();
  }
  let next = parent.firstChild;
  for (const node of wanted) {
    const old = keyOf(node) ? keyed.get(keyOf(node)) : next;
    const fits = old?.nodeName === node.nodeName && keyOf(old) === keyOf(node);
    if (fits) update(old, node);
    if (fits && old === next) next = next.nextSibling;
    else if (fits && old.contains(document.activeElement)) next = moveBehind(old, next);
    else parent.insertBefore(fits ? old : node, next);
  }
  while (next?.nextSibling) next.nextSibling.remove();
  next?.remove();
}

// moveBehind moves the nodes from first up to node behind it, as moving node would take its focus.
function moveBehind(node, first) {
  const between = [];
  for (let n = first; n !== node; n = n.nextSibling) between.push(n);
  node.after(...between);
  return first;
}

function update(old, node) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== node.data) old.data = node.data;
    return;
  }
  for (const name of old.getAttributeNames()) {
    if (!node.hasAttribute(name) && name !== 'open') old.removeAttribute(name);
  }
  for (const {name, value} of node.attributes) {
    if (old.getAttribute(name) === value) continue;
    if (name === 'style') old.style.cssText = value; // the policy forbids the attribute
    else old.setAttribute(name, value);
  }
  for (const name in {...old.handlers, ...node.handlers}) old[name] = node[name];
  old.handlers = node.handlers;
  render(old, [...node.childNodes]);
}

const keyOf = node => node.dataset?.key;

const nodes = children => children.flat(Infinity)
  .filter(child => child != null && child !== false && child !== '')
  .map(child => child instanceof Node ? child : new Text(child));

/** onRedraw calls draw when the theme or the time zone has changed, until signal aborts. */
export function onRedraw(draw, signal) {
  document.addEventListener('redraw', () => draw(), {signal});
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => draw(), {signal});
}
