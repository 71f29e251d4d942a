// Describes the types of variables by solc's syntax tree, and reads their values from the logged
// words, memory and calldata. A value that cannot be read is `null`.

const ITEMS_MAX = 4096;

/** Returns the ABI's view of a type name, or `undefined` for a function, a mapping or a cycle. */
export function typeOf(name, declarations, around = []) {
  const { typeString } = name.typeDescriptions;
  if (name.nodeType === 'ElementaryTypeName') return { type: typeString.split(' ')[0] };
  if (name.nodeType === 'ArrayTypeName') {
    const item = typeOf(name.baseType, declarations, around);
    const [, length] = /\[(\d*)\][^\]]*$/.exec(typeString);
    return item && { type: `${item.type}[${length}]`, item, length: Number(length) };
  }
  const node = declarations.get(name.referencedDeclaration);
  if (!node || around.includes(node)) return undefined;
  if (node.nodeType === 'ContractDefinition') return { type: 'address' };
  if (node.underlyingType) return typeOf(node.underlyingType, declarations);
  if (node.nodeType === 'EnumDefinition') {
    return {
      type: 'uint8',
      enum: node.canonicalName,
      members: node.members.map((one) => one.name),
    };
  }
  const fields = node.members.map((one) => ({
    name: one.name,
    ...typeOf(one.typeName, declarations, [...around, node]),
  }));
  return fields.every(({ type }) => type) ? { type: 'tuple', fields } : undefined;
}

const isBytes = ({ type }) => type === 'bytes' || type === 'string';
export const hasLength = (type) => isBytes(type) || type.length === 0;
export const isCompound = (type) => Boolean(isBytes(type) || type.item || type.fields);
const isDynamic = (type) => hasLength(type) || (isCompound(type) && partsOf(type).some(isDynamic));

function partsOf(type, length = type.length) {
  if (length > ITEMS_MAX) throw new RangeError('too many items');
  return type.fields ?? Array(length).fill(type.item);
}

function headSize(type) {
  if (!isCompound(type) || isDynamic(type)) return 32;
  return partsOf(type).reduce((sum, part) => sum + headSize(part), 0);
}

function bytesAt(hex, at, size) {
  if (size > 0 && 2 + 2 * (at + size) > hex.length) throw new RangeError('beyond the data');
  return `0x${hex.slice(2 + 2 * at, 2 + 2 * (at + size))}`;
}

const wordAt = (hex, at) => BigInt(bytesAt(hex, at, 32));

function fromWord({ type }, word) {
  const [, base, size] = /^([a-z]+)(\d*)$/.exec(type);
  const digits = word.toString(16).padStart(64, '0');
  if (base === 'bool') return word > 0n;
  if (base === 'address') return `0x${digits.slice(24)}`;
  if (base === 'bytes') return `0x${digits.slice(0, 2 * size)}`;
  return `${base === 'int' ? BigInt.asIntN(size, word) : BigInt.asUintN(size, word)}`;
}

function fromMemory(type, word, memory) {
  if (!isCompound(type)) return fromWord(type, word);
  const at = Number(word);
  const [start, length] = hasLength(type) ? [at + 32, Number(wordAt(memory, at))] : [at];
  if (isBytes(type)) return bytesAt(memory, start, length);
  return partsOf(type, length).map((part, index) =>
    fromMemory(part, wordAt(memory, start + 32 * index), memory),
  );
}

function fromCalldata(type, calldata, start, length) {
  if (!isCompound(type)) return fromWord(type, wordAt(calldata, start));
  if (isBytes(type)) return bytesAt(calldata, start, length);
  let head = start;
  return partsOf(type, hasLength(type) ? length : type.length).map((part) => {
    const at = isDynamic(part) ? start + Number(wordAt(calldata, head)) : head;
    head += headSize(part);
    if (!hasLength(part)) return fromCalldata(part, calldata, at);
    return fromCalldata(part, calldata, at + 32, Number(wordAt(calldata, at)));
  });
}

/** Returns the value that a site has logged. A string is in hex. `step` completes an `i++`. */
export function valueOf({ type, location, step = 0, isUnread }, { words, memory, calldata }) {
  if (!type || isUnread) return null;
  const [first, second] = [wordAt(words, 0), wordAt(words, 32)];
  try {
    if (location === 'calldata') return fromCalldata(type, calldata, Number(first), Number(second));
    return fromMemory(type, first + BigInt(step), memory);
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Returns whether a value of the call tree equals a logged one, as far as that is known. */
export function isEqual(shown, value, type) {
  if (value === null) return true;
  if (Array.isArray(value)) {
    if (!Array.isArray(shown) || shown.length !== value.length) return false;
    return partsOf(type, value.length).every((part, at) => isEqual(shown[at], value[at], part));
  }
  if (type.type !== 'string') return shown === value;
  const text = Buffer.from(value.slice(2), 'hex').toString();
  return shown === text || (text.includes('\ufffd') && shown === value);
}
