// Manipulates JSON as text. Parsing would round large numbers and drop duplicate names, so saving would change the value.
// compact, indent and parts expect valid JSON.

const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Throws if the content type is JSON and the text is not, because applications could no longer read the value. */
export function checkJson(text, contentType) {
  if (!/^[^;]*[/+]json\s*(;|$)/i.test(contentType ?? '')) return;
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`Not saved: the content type is ${contentType}, but the value is not valid JSON. ${error.message}`);
  }
}

/** True for an object or array, which is displayed as JSON regardless of its content type. */
export const isStructure = text => /^\s*[[{]/.test(text) && isJson(text);

/** Removes all whitespace between tokens. */
export const compact = text => text.match(TOKEN).join('');

/** Puts each property or item on its own line. */
export function indent(text) {
  const tokens = text.match(TOKEN);
  let depth = 0;
  let out = '';
  const newLine = () => `\n${'  '.repeat(depth)}`;
  tokens.forEach((token, index) => {
    const isEmpty = (token === '{' && tokens[index + 1] === '}') || (token === '[' && tokens[index + 1] === ']');
    const closesEmpty = (token === '}' && tokens[index - 1] === '{') || (token === ']' && tokens[index - 1] === '[');
    if (token === '{' || token === '[') {
      out += token;
      depth++;
      if (!isEmpty) out += newLine();
    } else if (token === '}' || token === ']') {
      depth--;
      out += closesEmpty ? token : newLine() + token;
    } else {
      out += token === ',' ? `,${newLine()}` : token === ':' ? ': ' : token;
    }
  });
  return out;
}

/** Returns the top-level [name, value] pairs of an object or array as text. Array items have a null name. */
function parts(text) {
  const found = [];
  let [depth, name, value] = [0, null, ''];
  for (const token of text.match(TOKEN).slice(1, -1)) {
    if (depth === 0 && token === ':') [name, value] = [value, ''];
    else if (depth === 0 && token === ',') {
      found.push([name, value]);
      [name, value] = [null, ''];
    } else value += token;
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }

  return value === '' ? found : [...found, [name, value]];
}

/** Returns an object's fields as text, by name. Returns null if the text is not an object or has duplicate names. */
export function fieldsOf(text) {
  if (!/^\s*{/.test(text) || !isJson(text)) return null;
  const pairs = parts(text);
  const fields = new Map(pairs.map(([name, value]) => [JSON.parse(name), value]));
  return fields.size === pairs.length ? fields : null;
}

/** Returns an array's items as text, or null if the text is not an array. */
export const itemsOf = text => /^\s*\[/.test(text) ? parts(text).map(([, value]) => value) : null;

/** Builds the JSON text of an object from its fields. */
export const objectOf = fields => `{${[...fields].map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(',')}}`;
