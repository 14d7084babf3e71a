// DOM helpers. All text is inserted as text nodes, so stored data is never interpreted as markup.

const SVG = 'http://www.w3.org/2000/svg';
const PROPERTIES = new Set(['value', 'checked', 'disabled', 'hidden']);

/** Creates an HTML element. Attributes that start with "on" are event listeners. Null attributes and empty children are omitted. */
export const h = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

export const svg = (tag, attributes, ...children) => fill(document.createElementNS(SVG, tag), attributes, children);

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value == null) continue;
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else if (PROPERTIES.has(name)) element[name] = value;
    else if (value !== false) element.setAttribute(name, value === true ? '' : value);
  }

  element.append(...present(children));
  return element;
}

const present = children => children.flat(Infinity).filter(child => child != null && child !== false && child !== '');

/** Replaces an element's children. */
export const show = (element, ...children) => element.replaceChildren(...present(children));

/**
 * Updates an element to match the given children with minimal changes. A refresh therefore keeps focus and selection, and screen readers
 * announce only what changed. Listeners on the children are not copied, so attach them to an ancestor.
 */
export function patch(element, ...children) {
  const wanted = present(children).map(child => child instanceof Node ? child : document.createTextNode(child));
  wanted.forEach((child, index) => {
    const held = element.childNodes[index];
    if (held === undefined) element.append(child);
    else if (held.nodeName !== child.nodeName) held.replaceWith(child);
    else if (held.nodeType === Node.TEXT_NODE) held.data !== child.data && (held.data = child.data);
    else {
      patchAttributes(held, child);
      patch(held, ...child.childNodes);
    }
  });
  while (element.childNodes.length > wanted.length) element.lastChild.remove();
}

function patchAttributes(held, wanted) {
  for (const { name } of [...held.attributes]) if (!wanted.hasAttribute(name)) held.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (held.getAttribute(name) !== value) held.setAttribute(name, value);
}

const ICONS = {
  ok: ['M3.5 10.5l4 4 9-9'],
  note: ['M10 1.8a8.2 8.2 0 100 16.4 8.2 8.2 0 000-16.4z', 'M10 9v5', 'M10 5.8v.4'],
  warning: ['M10 2.5L18.5 17.5H1.5z', 'M10 8v4.5', 'M10 14.8v.4'],
  critical: ['M6.3 1.8h7.4l4.5 4.5v7.4l-4.5 4.5H6.3l-4.5-4.5V6.3z', 'M7 7l6 6M13 7l-6 6'],
};

/** A decorative status icon: ok, note, warning or critical. */
export const icon = kind =>
  svg('svg', { viewBox: '0 0 20 20', class: `icon ${kind}`, 'aria-hidden': 'true' }, ICONS[kind].map(d => svg('path', { d })));

/** Asks the user to confirm an irreversible action. Resolves to true if confirmed. */
export function confirmed(question, explanation, verb) {
  return new Promise(resolve => {
    const onclose = () => {
      dialog.remove();
      resolve(dialog.returnValue === 'yes');
    };
    const dialog = h('dialog', { 'aria-labelledby': 'question', onclose },
      h('h2', { id: 'question' }, question),
      h('p', { class: 'dim' }, explanation),
      h('form', { method: 'dialog', class: 'row' },
        h('button', { class: 'main', value: 'yes' }, verb),
        h('button', { value: '' }, 'Cancel')));
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Shows a status message, which screen readers also announce. */
export const announce = text => show(document.getElementById('said'), text);
