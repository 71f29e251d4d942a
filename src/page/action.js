/**
 * Runs what users ask for, from a form or from a single button.
 *
 * An action is described once, as the requests that its `plan` returns. The button sends those
 * requests, and the command to copy is written from them.
 */

import { sync } from './chain.js';
import { commandOf } from './command.js';
import { expireAnswers } from './decoder.js';
import { html, keyed, redraw } from './draw.js';
import { live } from './load.js';
import { rpcUrl, snippet, trouble } from './parts.js';
import { NoAnswer, nodeAt, via } from './rpc.js';
import { reason } from './trace.js';

/** @typedef {import('./command.js').Step} Step */
/** @typedef {Record<string, string>} Fields */
/**
 * @typedef {object} Deed what a button does. Its result is a view, or a function that returns one.
 * @property {string} verb
 * @property {(fields: Fields) => Step[] | Promise<Step[]>} [plan]
 * @property {(results: any[], steps: Step[]) => unknown} [report] gives the result of the plan
 * @property {(fields: Fields) => unknown} [run] takes the plan's place, and must not change the chain
 */
/**
 * @typedef {object} Attempt
 * @property {Deed} deed
 * @property {string} input the fields, as JSON
 * @property {number} began
 * @property {boolean} busy
 * @property {Step[]} [steps]
 * @property {unknown} [result]
 * @property {any} [error]
 */

/** Two presses of a key, or two taps, within this time are one decision. */
const REPEAT_MS = 500;
const TIMEOUT_MS = 60_000;
/** The node stops long work when its client stops waiting. */
const LONG_TIMEOUT_MS = 3_600_000;

/** Drops the second click of a double click, except on buttons that step or fold. */
export function ignoreDoubleClicks() {
  /** @param {MouseEvent} event */
  const filter = (event) => {
    const pressed = /** @type {Element} */ (event.target).closest('button');
    if (event.detail < 2 || !pressed || pressed.closest('.stepper, .trace, .flame, .storage'))
      return;
    event.preventDefault();
    event.stopPropagation();
  };
  addEventListener('click', filter, true);
}

/**
 * Adds what is known about the effect of a failed request.
 *
 * @type {(error: any, steps: Step[], at: number) => Promise<Error>}
 */
async function explained(error, steps, at) {
  const { params, progress } = steps[at];
  if (typeof error.data === 'string' && error.data.length > 2) {
    const failure = { to: params[0]?.to, input: '0x', output: error.data, error: error.message };
    return Object.assign(error, { view: () => reason(failure) });
  }
  const notes = [];
  if (at > 0)
    notes.push(
      `Only ${steps
        .slice(0, at)
        .map(({ method }) => method)
        .join(' and ')} was done.`,
    );
  if (progress) {
    await sync();
    notes.push(`${progress()}.`);
  } else if (error instanceof NoAnswer) {
    notes.push('The request may still have taken effect.');
  }
  return Object.assign(error, { note: notes.join(' ') });
}

/** @param {Step[]} steps */
async function perform(steps) {
  const results = [];
  for (const [at, { method, params, refusal, progress }] of steps.entries()) {
    try {
      const timeout = progress ? LONG_TIMEOUT_MS : TIMEOUT_MS;
      const result = await nodeAt(via.url).request(method, params, timeout);
      if (result === false) throw new Error(refusal ?? `The node refused ${method}.`);
      results.push(result);
    } catch (error) {
      throw await explained(error, steps, at);
    }
  }
  return results;
}

/** @type {(attempt: Attempt, fields: Fields) => Promise<void>} */
async function carryOut(attempt, fields) {
  const { plan, report, run } = attempt.deed;
  try {
    if (run) {
      attempt.result = await run(fields);
    } else if (plan) {
      const steps = (attempt.steps = await plan(fields));
      redraw();
      const results = await perform(steps).finally(() => void sync().then(() => expireAnswers(0)));
      attempt.result = report ? report(results, steps) : 'Done';
    }
  } catch (error) {
    attempt.error = error;
  }
  attempt.busy = false;
  redraw();
}

/**
 * Starts an attempt, unless it would repeat the last one by accident.
 *
 * @type {(last: Attempt | undefined, deed: Deed, fields: Fields) => Attempt}
 */
function start(last, deed, fields) {
  const input = JSON.stringify(fields);
  const began = performance.now();
  const isRepeat = last?.input === input && last.deed.verb === deed.verb && !deed.run;
  if (last && (last.busy || (isRepeat && began - last.began < REPEAT_MS))) return last;
  const attempt = { deed, input, began, busy: true };
  carryOut(attempt, fields);
  redraw();
  return attempt;
}

/** @param {Attempt} attempt */
function outcomeOf({ busy, steps, result, error }) {
  if (busy) return steps?.[0].progress && `${steps[0].progress()}…`;
  if (error) return trouble(error);
  return typeof result === 'function' ? result() : result;
}

// Forms

/**
 * @typedef {object} FormState
 * @property {Fields} fields
 * @property {boolean} showsCommand
 * @property {boolean} isDrawn
 * @property {Attempt} [attempt]
 * @property {Deed['plan']} [plan]
 * @property {(input: string) => import('./load.js').Cell<string>} command
 */

/** @type {Map<string, FormState>} */
const forms = new Map();

/** Forgets the forms that have left the page, so that no result outlives its fields. */
export function forgetUndrawnForms() {
  for (const [id, state] of forms) {
    if (!state.isDrawn) forms.delete(id);
    state.isDrawn = false;
  }
}

/** @param {string} id */
function stateOf(id) {
  /** @type {FormState} */
  const state = forms.get(id) ?? {
    fields: {},
    showsCommand: false,
    isDrawn: true,
    command: live(async (input) =>
      commandOf((await state.plan?.(JSON.parse(input))) ?? [], rpcUrl()),
    ),
  };
  state.isDrawn = true;
  forms.set(id, state);
  return state;
}

/** @param {HTMLFormElement} form */
const fieldsOf = (form) => /** @type {Fields} */ (Object.fromEntries(new FormData(form)));

/** @param {FormState} state */
function commandView({ fields, command }) {
  const input = JSON.stringify(fields);
  const { value, error, key } = command(input);
  if (key !== input) return html`<p class="snippet quiet">…</p>`;
  return error ? html`<p class="snippet quiet">${error.message}</p>` : snippet(value);
}

/**
 * Shows a sentence with fields, its button, and its result. `other` is a second button.
 *
 * @param {string} id
 * @param {Deed & { words: unknown, other?: Deed, kind?: string }} description
 */
export function action(id, { words, other, kind = '', ...deed }) {
  const state = stateOf(id);
  const { attempt } = state;
  state.plan = deed.plan ?? other?.plan;
  /** @param {SubmitEvent & { currentTarget: HTMLFormElement }} event */
  const submit = (event) => {
    event.preventDefault();
    state.fields = fieldsOf(event.currentTarget);
    const chosen = other && event.submitter?.getAttribute('value') ? other : deed;
    state.attempt = start(state.attempt, chosen, state.fields);
  };
  /** @param {{ currentTarget: HTMLFormElement }} event */
  const edit = ({ currentTarget }) => {
    state.fields = fieldsOf(currentTarget);
    redraw();
  };
  /** @param {{ currentTarget: { form: HTMLFormElement } }} event */
  const toggleCommand = ({ currentTarget }) => {
    state.showsCommand = !state.showsCommand;
    edit({ currentTarget: currentTarget.form });
  };
  const outcome = attempt && outcomeOf(attempt);
  const isOutdated = Boolean(outcome) && attempt?.input !== JSON.stringify(state.fields);
  const hasCommand = Boolean(state.plan && rpcUrl());
  return keyed(
    id,
    html`<form class="action ${kind}" @submit=${submit} @input=${edit}>
    <p>${words} <button ?disabled=${attempt?.busy}>${deed.verb}</button>${other && html` <button class="plain" value="other" ?disabled=${attempt?.busy}>${other.verb}</button>`}
      ${hasCommand && html`<button class="spell" type="button" title="Show as a command" aria-expanded=${String(state.showsCommand)} @click=${toggleCommand}>cast</button>`}</p>
    ${hasCommand && state.showsCommand && commandView(state)}
    ${isOutdated && html`<small class="outdated">The result below is from before your edit.</small>`}
    <output>${outcome}</output>
  </form>`,
  );
}

// Single buttons. Their row may vanish with their effect, so the page shows the result.

/** @type {Map<string, Attempt>} by button, the newest last */
const presses = new Map();
/** The button whose question is open. */
let asking = '';

export function forgetPresses() {
  presses.clear();
  asking = '';
}

/**
 * Shows a button. One with a `question` acts only when a second button answers it.
 *
 * @param {string} id
 * @param {Deed & { kind?: string, label?: string, question?: string, isDisabled?: boolean }} description
 */
export function button(id, { kind = 'plain', label, question, isDisabled, ...deed }) {
  /** @param {string} about */
  const ask = (about) => {
    asking = about;
    redraw();
  };
  const press = () => {
    const attempt = start(presses.get(id), deed, {});
    for (const [other, { busy }] of presses) if (!busy || other === id) presses.delete(other);
    presses.set(id, attempt);
    ask('');
  };
  return html`<button class=${kind} aria-label=${label} ?disabled=${isDisabled || presses.get(id)?.busy} @click=${question ? () => ask(id) : press}>${deed.verb}</button>${asking === id && html`<span class="question"><button class="strong" @click=${press}>${question}</button><button class="plain" @click=${() => ask('')}>Cancel</button></span>`}`;
}

/** Shows the result of the last single button, with its command. */
export function lastPress() {
  const attempt = [...presses.values()].at(-1);
  if (!attempt || attempt.busy) return null;
  const close = () => {
    forgetPresses();
    redraw();
  };
  return html`<aside class="pressed" role="status"><div>${outcomeOf(attempt)}</div>
    ${attempt.steps && rpcUrl() && snippet(commandOf(attempt.steps, rpcUrl()))}
    <button class="plain" @click=${close}>Close</button></aside>`;
}
