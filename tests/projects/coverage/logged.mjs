// Makes some sources log their calls, statements, rounds and assignments, by solc's syntax tree.
//
// Each place that logs is a site. It calls an account without code, which a call trace shows even
// if its frame reverts. The gas is twice the site's number, plus one if a call follows that puts
// the return data back. Logging allocates nothing, so pointers keep their values.

import { hasLength, typeOf } from './types.mjs';

// No contract uses the memory from here on. Site 0 logs the memory below it, and others two words.
const WORDS = 0x20000;
const YUL = `function log$(id$) {
  let size$ := returndatasize()
  if size$ { returndatacopy(${WORDS + 64}, 0, size$) }
  switch id$
  case 0 { pop(staticcall(gt(size$, 0), 0xc0ffee, 0, add(and(mload(64), 0xffff), 512), 0, 0)) }
  default { pop(staticcall(add(add(id$, id$), gt(size$, 0)), 0xc0ffee, ${WORDS}, 64, 0, 0)) }
  if size$ { pop(staticcall(gas(), 4, ${WORDS + 64}, size$, 0, 0)) }
}`;
const LOGGER = `function at$(uint256 id) view returns (bool) {
  assembly { ${YUL} log$(id) }
  return true;
}`;
/** Assembly cannot mention a variable that has the name of an instruction. */
const RESERVED =
  /^(balance|caller|origin|number|timestamp|gas|gasprice|gaslimit|chainid|basefee|coinbase|codesize|add|sub|mul|div|mod|exp|not|and|or|xor|lt|gt|eq|pop|call|create|stop|invalid|log\d|pc|clz|leave)$/;
const STATEMENT = /^(?!Yul).*Statement$|^(Return|Break|Continue)$/;
const WORD = { type: 'uint256' };

const startOf = ({ src }) => Number.parseInt(src, 10);
const safe = (name) => (RESERVED.test(name) ? `${name}$` : name);
const childrenOf = (node) =>
  Object.values(node)
    .flat()
    .filter((one) => one?.nodeType);
const within = (node) => [node, ...childrenOf(node).flatMap(within)];

/** Returns what an expression assigns to, with tuples taken apart. */
function targetsOf(node) {
  const parts = (one) => (one ? (one.components?.flatMap(parts) ?? [one]) : []);
  return parts(
    ['++', '--', 'delete'].includes(node.operator) ? node.subExpression : node.leftHandSide,
  );
}

/** Rewrites one source. Its text has one character for each byte, because solc counts bytes. */
class Rewriter {
  /** The functions and modifiers that the current definition needs beside it. */
  helpers = [];
  /** The number of loops around the current node, inside of its function. */
  depth = 0;
  /** The lines on which the blocks around it begin. */
  braces = [];
  isInYul = false;
  isInYulFunction = false;

  constructor(path, text, { sites, declarations }) {
    Object.assign(this, { path, text, sites, declarations });
    this.breaks = [...text.matchAll(/\n/g)].map(({ index }) => index);
  }

  /** A statement's range may lack its semicolon, and in 0.7 the body of assembly's `if`. */
  endOf(node) {
    if (node.nodeType === 'YulIf') return this.endOf(node.body);
    const end = startOf(node) + Number(node.src.split(':')[1]);
    const isOpen = STATEMENT.test(node.nodeType) && this.text[end - 1] !== ';';
    return end + (isOpen ? /^(\s*;)?/.exec(this.text.slice(end))[0].length : 0);
  }

  textOf(node) {
    return this.text.slice(startOf(node), this.endOf(node));
  }

  /** Returns the first and the last line of a node, or of its part before `body`. */
  linesOf(node, body) {
    const bytes = [startOf(node), body ? startOf(body) : this.endOf(node)];
    return bytes.map((byte) => 2 + this.breaks.findLastIndex((at) => at < byte));
  }

  /** Adds a site, and returns the expression that logs it. */
  hit(kind, fields) {
    const { path, depth, isInYulFunction } = this;
    const id = this.sites.push({ kind, path, depth, isInYulFunction, ...fields }) - 1;
    return `${this.isInYul ? 'log$' : 'at$'}(${id})`;
  }

  log(kind, fields) {
    return ` ${this.hit(kind, fields)}${this.isInYul ? '' : ';'} `;
  }

  variableOf({ name, typeName, storageLocation: location }) {
    if (!typeName) return { name, type: WORD, location: 'assembly' };
    const type = location === 'storage' ? undefined : typeOf(typeName, this.declarations);
    return { name, type, location };
  }

  /** Returns statements that log a variable, which the code calls `name`. */
  logValue(kind, declaration, fields = {}, name = safe(declaration.name)) {
    const variable = this.variableOf(declaration);
    const isUnread = fields.isUnread || !name || !variable.type;
    const log = this.log(kind, { ...variable, ...fields, isUnread });
    if (isUnread) return log;
    const isSlice = variable.location === 'calldata' && hasLength(variable.type);
    const words = isSlice ? [`${name}.offset`, `${name}.length`] : [name];
    const stores = words.map((word, at) => `mstore(${WORDS + 32 * at}, ${word})`).join(' ');
    const [store, dump] = this.isInYul
      ? [stores, 'log$(0)']
      : [`assembly { ${stores} }`, 'at$(0);'];
    return ` ${store} ${variable.location === 'memory' ? dump : ''}${log}`;
  }

  logAssignment(node, declaration, fields, name) {
    return this.logValue(
      'assignment',
      declaration,
      { line: this.linesOf(node)[0], ...fields },
      name,
    );
  }

  /** Returns the local variable that a target is, or whose memory it is a part of. */
  localOf(target) {
    const base = target.nodeType === 'MemberAccess' ? target.expression : target.baseExpression;
    if (base) return /\bmemory$/.test(base.typeDescriptions.typeString) && this.localOf(base);
    const node = this.declarations.get(target.referencedDeclaration);
    return (
      node?.nodeType === 'VariableDeclaration' && !node.stateVariable && !node.constant && node
    );
  }

  /** Returns a node's text with that of each child replaced. */
  splice(node, print = (child) => this.print(child)) {
    let [result, end] = ['', startOf(node)];
    for (const child of childrenOf(node).sort((a, b) => startOf(a) - startOf(b))) {
      if (startOf(child) < end) continue;
      result += this.text.slice(end, startOf(child)) + print(child);
      end = this.endOf(child);
    }
    return result + this.text.slice(end, this.endOf(node));
  }

  /** Runs `print` with other values of some fields. */
  inside(fields, print) {
    const before = Object.keys(fields).map((key) => [key, this[key]]);
    Object.assign(this, fields);
    const text = print();
    Object.assign(this, Object.fromEntries(before));
    return text;
  }

  statement(node) {
    if (/Block$|^YulFunctionDefinition$/.test(node.nodeType)) return this.print(node);
    const body = node.trueBody ?? node.body ?? node.clauses?.[0].block ?? node.cases?.at(-1).body;
    const head = node.nodeType === 'IfStatement' && body.nodeType !== 'Block' && node.condition;
    const lines = this.linesOf(node, body ?? node.AST);
    if (head) lines[1] = this.linesOf(head)[1];
    return this.log('statement', { lines, braces: this.braces }) + this.print(node);
  }

  /** An assignment inside an expression passes its value through a function that logs it. */
  nestedAssignment(node) {
    const [target] = targetsOf(node);
    const local = node.typeDescriptions.typeString !== 'tuple()' && this.localOf(target);
    if (!local) return this.splice(node);
    const isUnread = target.nodeType !== 'Identifier';
    const type = isUnread
      ? node.typeDescriptions.typeString.replace(/^(struct|enum|contract) /, '')
      : this.typeTextOf(local);
    const step = node.prefix === false ? Number(`${node.operator[0]}1`) : 0;
    this.helpers.push(`function pass$${node.id}(${type} v$) ${this.contract ? 'private' : ''} pure
      returns (${type}) { ${this.logAssignment(node, local, { step, isUnread }, 'v$')} return v$; }`);
    return `pass$${node.id}(${this.splice(node)})`;
  }

  typeTextOf(variable) {
    return this.textOf(variable).slice(0, -variable.name.length || undefined);
  }

  loop(node) {
    const { condition, body, initializationExpression: first, loopExpression: last } = node;
    const isDo = node.nodeType === 'DoWhileStatement';
    const loop = this.linesOf(node);
    const lines = isDo ? [this.linesOf(body)[1], loop[1]] : this.linesOf(node, body);
    const inRound = (print) => this.inside({ depth: this.depth + 1 }, print);
    const round = `{ ${this.log('round', { loop, lines })} ${inRound(() => this.statement(body))} }`;
    const testing = this.hit('condition', { lines });
    if (this.isInYul) {
      const parts = (block) => block.statements.map((one) => this.statement(one)).join(' ');
      const [pre, post] = [parts(node.pre), inRound(() => parts(node.post))];
      return `for { ${pre} ${testing} } ${this.textOf(condition)} { ${post} ${testing} } ${round}`;
    }
    const test = condition ? `${testing} && (${this.print(condition)})` : '';
    if (isDo) return `do ${round} while (${test});`;
    const next =
      last && inRound(() => `(${this.hit('part', { lines })}, ${this.print(last.expression)})`);
    return `{ ${first ? this.print(first) : ''} for (; ${test}; ${next ?? ''}) ${round} }`;
  }

  print(node) {
    const logAll = (locals, fields) =>
      locals
        .filter(Boolean)
        .map((one) =>
          this.logAssignment(node, one, {
            ...fields,
            isInTuple: locals.length > 1,
            lines: this.linesOf(node),
          }),
        )
        .join('');
    switch (node.nodeType) {
      case 'Block':
      case 'UncheckedBlock':
      case 'YulBlock':
        return this.inside({ braces: [...this.braces, this.linesOf(node)[0]] }, () =>
          this.splice(node, (child) => this.statement(child)),
        );
      case 'IfStatement':
        return this.splice(node, (child) =>
          child === node.condition ? this.print(child) : `{ ${this.statement(child)} }`,
        );
      case 'ForStatement':
      case 'WhileStatement':
      case 'DoWhileStatement':
      case 'YulForLoop':
        return this.loop(node);
      case 'PlaceholderStatement':
        return `${this.log('suspend')} _; ${this.log('resume')}`;
      case 'TryCatchClause': {
        const named = node.parameters?.parameters.filter(({ name }) => name) ?? [];
        const logs = named.map((one) => this.logAssignment(one, one)).join('');
        return this.splice(node, (child) =>
          child === node.block ? `{ ${logs} ${this.print(child)} }` : this.print(child),
        );
      }
      case 'VariableDeclarationStatement': {
        const isUnread = !node.initialValue && node.declarations[0].storageLocation === 'calldata';
        return this.splice(node) + logAll(node.declarations, { isUnread });
      }
      case 'ExpressionStatement': {
        const locals = targetsOf(node.expression).map((target) => this.localOf(target));
        return `${this.splice(node.expression)};${logAll(locals)}`;
      }
      case 'InlineAssembly': {
        const references = new Map(
          node.externalReferences.map((one) => [one.src, this.declarations.get(one.declaration)]),
        );
        return `assembly { ${YUL} ${this.inside({ isInYul: true, references }, () => this.print(node.AST))} }`;
      }
      case 'YulFunctionDefinition':
        return this.inside({ isInYulFunction: true, depth: 0 }, () => this.splice(node));
      case 'YulVariableDeclaration':
      case 'YulAssignment': {
        const locals = (node.variables ?? node.variableNames).map(
          (one) => this.references.get(one.src) ?? one,
        );
        return this.textOf(node) + logAll(locals);
      }
      case 'VariableDeclaration':
        return this.typeTextOf(node) + safe(node.name);
      case 'Identifier':
        return this.localOf(node) ? safe(node.name) : node.name;
      default:
        return targetsOf(node).length > 0 ? this.nestedAssignment(node) : this.splice(node);
    }
  }

  /** Returns the name of a new modifier that logs a site before its `_`, and an exit after it. */
  gate(kind, fields) {
    const name = `gate$${this.sites.length}`;
    this.helpers.push(`modifier ${name} { ${this.log(kind, fields)} _; ${this.log('exit')} }`);
    return name;
  }

  /** A function that may be called internally becomes a wrapper around a private copy of itself. */
  definition(node) {
    const [inputs, outputs] = [node.parameters.parameters, node.returnParameters?.parameters ?? []];
    const entry = {
      contract: this.contract,
      name: node.name || node.kind,
      selector: node.functionSelector,
      range: this.linesOf(node),
      lines: this.linesOf(node, node.body),
      arguments: inputs.map((one) => this.variableOf(one)),
      results: outputs.map((one) => this.variableOf(one)),
    };
    if (node.nodeType === 'ModifierDefinition') {
      const logs =
        this.log('modifier', entry) + inputs.map((one) => this.logValue('arguments', one)).join('');
      return this.splice(node, (child) =>
        child === node.body ? `{ ${logs} ${this.print(child)} }` : this.print(child),
      );
    }
    const modifiers = node.modifiers.map((one) => {
      const isBase = this.declarations.get(one.modifierName.referencedDeclaration).contractKind;
      return `${isBase ? '' : this.gate('part', { lines: this.linesOf(one) })} ${this.print(one)}`;
    });
    const withResults = (text) => (outputs.length > 0 ? text : '');
    const parameters = this.print(node.parameters);
    const rest = `${modifiers.join(' ')} ${withResults(`returns ${this.print(node.returnParameters)}`)} ${this.print(node.body)}`;
    const mutability = node.stateMutability.replace('nonpayable', '');
    const visibility = this.contract && node.kind !== 'constructor' && node.visibility;
    const attributes = [
      visibility,
      mutability,
      node.virtual && 'virtual',
      node.overrides && this.textOf(node.overrides),
    ]
      .filter(Boolean)
      .join(' ');
    const head = node.name ? `function ${node.name}` : node.kind;
    if (!node.name || visibility === 'external') {
      return `${head}${parameters} ${attributes} ${this.gate('function', entry)} ${rest}`;
    }
    const nameOf = (one) => safe(one.name) || `v$${one.id}`;
    const declared = (list) => list.map((one) => `${this.typeTextOf(one)} ${nameOf(one)}`);
    const logs = (kind, list) =>
      list.map((one) => this.logValue(kind, one, {}, nameOf(one))).join('');
    // The wrapper gives back the memory of its own empty results.
    const allocated =
      outputs[
        entry.results.findIndex(
          ({ type, location }) => location === 'memory' && type && !hasLength(type),
        )
      ];
    return `${head}(${declared(inputs)}) ${attributes} ${withResults(`returns (${declared(outputs)})`)} {
      ${allocated ? `assembly { mstore(64, ${nameOf(allocated)}) }` : ''}
      ${this.log('function', entry)} ${logs('arguments', inputs)}
      ${withResults(`(${outputs.map(nameOf)}) =`)} inner$${node.id}(${inputs.map(nameOf)});
      ${logs('results', outputs)} ${this.log('exit')}
    }
    function inner$${node.id}${parameters} ${this.contract ? 'private' : ''}
      ${mutability.replace('payable', '')} ${rest}`;
  }

  /** An operator's function must stay `pure`, so it calls its `view` text through a variable. */
  operator({ id, name, parameters, returnParameters }, viewing) {
    const [inputs, outputs] = [parameters, returnParameters].map((list) =>
      list.parameters.map((one) => this.typeTextOf(one)),
    );
    return `${viewing.replace(`function ${name}`, `function view$${id}`)}
    function ${name}(${inputs.map((type, at) => `${type} v$${at}`)}) pure returns (${outputs}) {
      function(${inputs}) view returns (${outputs}) viewing = view$${id};
      function(${inputs}) pure returns (${outputs}) calling;
      assembly { calling := viewing }
      return calling(${inputs.map((_, at) => `v$${at}`)});
    }`;
  }

  member(node) {
    if (node.nodes) {
      return this.inside({ contract: node.name }, () =>
        this.splice(node, (one) => this.member(one)),
      );
    }
    return node.body
      ? `${this.definition(node)}\n${this.helpers.splice(0).join('\n')}`
      : this.textOf(node);
  }
}

/** Returns the sources that log, and their sites. `trees` is the compiler's output. */
export function withLogs(sources, trees) {
  const nodes = Object.values(trees.sources).flatMap(({ ast }) => within(ast));
  const declarations = new Map(nodes.filter((node) => 'id' in node).map((node) => [node.id, node]));
  const operators = nodes
    .flatMap((node) => node.functionList ?? [])
    .map((one) => one.definition?.referencedDeclaration);
  const [logged, sites] = [{ 'Logger.sol': LOGGER }, [{ kind: 'memory' }]];
  for (const [path, text] of Object.entries(sources)) {
    const rewriter = new Rewriter(path, Buffer.from(text).toString('latin1'), {
      sites,
      declarations,
    });
    const parts = trees.sources[path].ast.nodes.map((node) => {
      const part = rewriter.member(node).replace(/(?<![;}\s])$/, ';');
      // Assembly that logs is not `pure`. A string keeps the word.
      const viewing = part.replaceAll(/("[^"\n]*")|\bpure\b/g, (_, string) => string ?? 'view');
      return operators.includes(node.id) ? rewriter.operator(node, viewing) : viewing;
    });
    // The documentation names parameters that have been renamed.
    const body = Buffer.from(parts.join('\n'), 'latin1')
      .toString()
      .replaceAll(/@(param|return|inheritdoc|solidity)\b/g, '');
    logged[path] = `${body}\nimport {at$} from "Logger.sol";`;
  }
  return { logged, sites };
}
