// SPDX-License-Identifier: Apache-2.0
// Draws the page from plain values and changes only what differs, so that what has the focus keeps it while things move.
// What people wrote (names, labels, output) becomes text nodes and nothing else.

const SVG = 'http://www.w3.org/2000/svg';

/** Control characters, and marks that hide or turn text: they are shown, so that no text looks like another. */
const HIDDEN = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u034f\u061c\u115f\u1160\u17b4\u17b5\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\u3164\ufeff\uffa0\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu;

export function plain(text) {
  return text.replace(HIDDEN, mark => `\u27e8${mark.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}\u27e9`);
}
/** Whether something in it is shown as a mark, and would not be seen in a field. */
export const hides = text => text.search(HIDDEN) >= 0;

/** `h('p.dim', {title}, 'text', [more])`: a value that `patch` makes an element of. */
export function h(name, props, ...kids) {
  if (props === null || typeof props !== 'object' || Array.isArray(props) || props.tag) {
    if (props !== undefined) kids.unshift(props);
    props = {};
  }
  const [tag, ...classes] = name.split('.');
  if (classes.length) props = { ...props, class: props.class ? `${classes.join(' ')} ${props.class}` : classes.join(' ') };
  return { tag, props, kids: flat(kids, []) };
}

function flat(kids, into) {
  for (const kid of kids) {
    if (Array.isArray(kid)) flat(kid, into);
    else if (kid !== null && kid !== undefined && kid !== false && kid !== true && kid !== '') {
      into.push(typeof kid === 'object' ? kid : String(kid));
    }
  }
  return into;
}

export const icon = name => h('svg.icon', { 'aria-hidden': 'true' }, h('use', { href: `#i-${name}` }));

const made = [];
let depth = 0;

/** Makes the children of `parent` be `kids`. A kid with a `key` keeps its element wherever it moves. */
export function patch(parent, kids) {
  depth += 1;
  const keyed = new Map(), others = [];
  if (!parent.drawn) parent.replaceChildren();
  for (const one of parent.drawn ?? []) one.key === undefined ? others.push(one) : keyed.set(one.key, one);
  let next = 0;
  const drawn = flat(kids, []).map(kid => {
    const isText = typeof kid === 'string';
    const tag = isText ? '#text' : kid.tag, key = isText ? undefined : kid.props.key;
    let old;
    if (key !== undefined) {
      old = keyed.get(key);
      if (old?.tag === tag) keyed.delete(key); else old = undefined;
    } else {
      for (let at = next; at < others.length && at < next + 6; at += 1) {
        if (others[at].tag !== tag) continue;
        old = others[at];
        others.splice(at, 1);
        next = at;
        break;
      }
    }
    return isText ? text(old, kid) : element(old, kid, key, parent);
  });
  for (const one of [...keyed.values(), ...others]) {
    drop(one.node);
    one.node.remove();
  }
  let place = parent.firstChild;
  for (const { node } of drawn) {
    if (node === place) place = place.nextSibling; else parent.insertBefore(node, place);
  }
  parent.drawn = drawn;
  depth -= 1;
  if (depth === 0) for (const run of made.splice(0)) run();
}

function text(old, value) {
  if (!old) return { tag: '#text', value, node: document.createTextNode(plain(value)) };
  if (old.value !== value) {
    old.value = value;
    old.node.data = plain(value);
  }
  return old;
}

function element(old, { tag, props, kids }, key, parent) {
  const isSVG = tag === 'svg' || parent.namespaceURI === SVG;
  const one = old ?? { tag, key, props: {}, node: isSVG ? document.createElementNS(SVG, tag) : document.createElement(tag) };
  const { node } = one;
  for (const name in one.props) if (!(name in props)) set(node, name, undefined, one.props[name]);
  for (const name in props) {
    if (name !== 'value' && props[name] !== one.props[name]) set(node, name, props[name], one.props[name]);
  }
  if (props.island) {
    if (!old) node.island = props.island(node, props.args);
    else node.island?.update?.(props.args);
  } else if (kids.length || node.drawn) patch(node, kids);
  // After the options of a select; only where it differs, to leave the cursor alone.
  if ('value' in props && node.value !== String(props.value ?? '')) node.value = props.value ?? '';
  if (!old && props.made) made.push(() => props.made(node));
  one.props = props;
  return one;
}

function set(node, name, value, old) {
  if (name === 'key' || name === 'island' || name === 'args' || name === 'made') return;
  if (name === 'style') {
    for (const rule in old) if (!value || !(rule in value)) node.style.removeProperty(rule);
    for (const rule in value) node.style.setProperty(rule, value[rule]);
  } else if (name.startsWith('on')) node[name] = value ?? null;
  else if (name === 'checked' || name === 'indeterminate') node[name] = Boolean(value);
  else if (value === undefined || value === null || value === false) node.removeAttribute(name);
  else node.setAttribute(name, value === true ? '' : name === 'title' || name === 'aria-label' ? plain(String(value)) : value);
}

function drop(node) {
  node.island?.drop?.();
  for (const one of node.drawn ?? []) if (one.tag !== '#text') drop(one.node);
}

let paint = () => {}, isDue = false, later = 0;

export const onDraw = run => { paint = run; };

/** Draws with the next frame. */
export function draw() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    clearTimeout(later);
    later = 0;
    paint();
  });
}

/** For what comes by itself and often: a few times a second is as live as an eye sees. */
export function drawSoon() {
  if (!later) later = setTimeout(() => { later = 0; draw(); }, 200);
}
