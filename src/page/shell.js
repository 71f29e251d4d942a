/** Writes commands to copy. A value stays one word of the shell, whatever a contract, an artifact or a live network put into it. */

/** @param {unknown} value */
function quoted(value) {
  // A terminal acts on control characters even between quotes.
  const text = String(value).replace(/\p{Cc}/gu, ' ');
  return /^[\w.:/…-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * A tag for templates, which quotes each value. A list gives a word for each item.
 *
 * @param {TemplateStringsArray} parts
 * @param {...unknown} values
 */
export const sh = (parts, ...values) =>
  parts.reduce((text, part, at) => {
    const words = [values[at - 1]].flat().map(quoted).join(' ');
    return (words ? text + words : text.trimEnd()) + part;
  });
