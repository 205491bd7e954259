// Form controls, and the one way in which the user's actions run, ask and fail.

import { AbandonedRead } from "./api.js";
import { element, fill, find, focusSuccessor, messageOf, note, sentence } from "./dom.js";

/** @typedef {import("./dom.js").Content} Content */

const SUCCESS_SHOWN_MS = 5000;
const DISCARD = "Discard your changes?";
const SAVING = "The request has been sent and cannot be withdrawn.";

const actionError = find("action-error", HTMLElement);
let successTimer = 0;
/**
 * The dialog of `ask` that was opened last.
 * @type {{dialog: HTMLDialogElement, isEdited: () => boolean, isSaving: () => boolean, stay: () => void} | undefined}
 */
let question;

// The second click of a double click would repeat a quick action, or press a button of the dialog that it has opened.
addEventListener("click", (event) => {
  if (event.detail < 2 || !(event.target instanceof HTMLButtonElement) || event.target.closest(".pager")) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });

/** Shows an error below a place in the page. @param {unknown} error @param {{left: number, top: number}} place */
function showError(error, { left, top }) {
  if (error instanceof AbandonedRead) return;
  fill(actionError.id, sentence(messageOf(error)));
  Object.assign(actionError.style, { top: `${top + 6}px`, left: "0" });
  actionError.showPopover();
  const leftMax = document.documentElement.clientWidth - actionError.offsetWidth - 8;
  actionError.style.left = `${Math.max(0, Math.min(left, leftMax))}px`;
  actionError.scrollIntoView({ block: "nearest" });
}

/** @param {Element} control */
function placeBelow(control) {
  const { left, bottom } = control.getBoundingClientRect();
  return { left: left + scrollX, top: bottom + scrollY };
}

/** Confirms a change whose effect may not be on the page. @param {string} text */
function showSuccess(text) {
  fill("action-success", text);
  clearTimeout(successTimer);
  successTimer = setTimeout(() => fill("action-success"), SUCCESS_SHOWN_MS);
}

/**
 * Returns an event handler that runs `action`, unless that is still running, and shows a failure beside its control.
 * @param {() => unknown} action
 */
export function reporting(action) {
  return async (/** @type {Event} */ event) => {
    event.preventDefault();
    const control = /** @type {HTMLElement} */ (event.currentTarget);
    if (control.ariaBusy) return;
    const place = placeBelow(control);
    actionError.hidePopover();
    control.ariaBusy = "true";
    try {
      await action();
    } catch (error) {
      showError(error, place);
    } finally {
      control.ariaBusy = null;
    }
  };
}

/**
 * The buttons that turn the pages of a list. Each click turns one page, also while the last one is still being read.
 * A list is addressed by `starts`, the positions of all its pages up to the one that is shown.
 * @template Position
 */
export class Pager {
  /** @type {{starts: Position[], next?: Position, turnTo: (starts: Position[]) => Promise<void>} | undefined} */
  #shown;
  /** The clicks that wait for their turn. @type {HTMLButtonElement[]} */
  #clicks = [];

  /** @param {string} previousId @param {string} nextId */
  constructor(previousId, nextId) {
    this.previous = find(previousId, HTMLButtonElement);
    this.next = find(nextId, HTMLButtonElement);
    for (const control of [this.previous, this.next]) {
      control.onclick = () => this.#clicks.push(control) === 1 && this.#turn();
    }
    this.clear();
  }

  /**
   * @param {Position[]} starts @param {Position | undefined} next
   * @param {(starts: Position[]) => Promise<void>} turnTo Reads a page, and calls this method again.
   */
  show(starts, next, turnTo) {
    this.#shown = { starts, next, turnTo };
    // Both keep their places, so that a further click does not hit the other one.
    this.previous.classList.toggle("absent", starts.length < 2);
    this.next.classList.toggle("absent", !next);
  }

  /** Hides the buttons, and drops the waiting clicks, when another list begins. */
  clear() {
    this.show([], undefined, async () => {});
    this.#clicks.splice(1);
  }

  async #turn() {
    actionError.hidePopover();
    for (; this.#clicks.length > 0 && this.#shown; this.#clicks.shift()) {
      const [control] = this.#clicks;
      const { starts, next, turnTo } = this.#shown;
      const wanted = control === this.previous ? starts.slice(0, -1) : next ? [...starts, next] : [];
      control.ariaBusy = "true";
      try {
        if (wanted.length > 0) await turnTo(wanted);
      } catch (error) {
        showError(error, placeBelow(control));
        this.#clicks.splice(1);
      }
      control.ariaBusy = null;
    }
  }
}

/**
 * `subject` identifies the object of the action, so that `fill` tells buttons with the same text apart.
 * @param {string} text @param {() => unknown} action
 */
export function button(text, action, subject = "") {
  const made = Object.assign(element("button", "", text), { onclick: reporting(action) });
  made.dataset.subject = subject;
  return made;
}

/**
 * Offers these names after a first, empty choice, and keeps the present one if it is among them.
 * @param {HTMLSelectElement} control @param {string} prompt @param {string[]} names
 */
export function offer(control, prompt, names, chosen = control.value) {
  fill(control.id, new Option(prompt, ""), ...names.map((name) => new Option(name)));
  const value = names.includes(chosen) ? chosen : "";
  if (control.value !== value) control.value = value;
}

/** @param {Partial<HTMLInputElement>} [properties] */
export const input = (properties) =>
  Object.assign(element("input", ""), { spellcheck: false, autocomplete: "off" }, properties);

/** Returns a typed name. A space at its end would be stored, and hardly be seen. @param {HTMLInputElement} control */
export function typedName({ value }) {
  if (value !== value.trim()) throw new Error(`The name "${value}" begins or ends with a space. Remove it.`);
  return value;
}

/**
 * Returns the typed name of a table, an index, a backup or a schedule, which all follow DynamoDB's rule.
 * @param {HTMLInputElement} control @param {string} kind
 */
export function resourceName({ value }, kind) {
  if (/^[\w.-]{3,255}$/.test(value)) return value;
  throw new Error(`The ${kind} name "${value}" is not valid. Use 3 to 255 characters: the letters A to Z and a to z, ` +
    "digits, underscores, hyphens and dots.");
}

/** @param {Element} part */
const controlsIn = (part) => /** @type {HTMLInputElement[]} */ ([...part.querySelectorAll("input, select, textarea")]);

/** Returns the values of the controls in a part of a form. @param {Element} part */
export const valuesIn = (part) => controlsIn(part).map((control) => control.value);

/** Reverses valuesIn. @param {Element} part @param {string[]} values */
export function restoreValues(part, values) {
  controlsIn(part).slice(0, values.length).forEach((control, i) => {
    control.value = values[i];
    control.dispatchEvent(new Event("change"));
  });
}

/** @param {Record<string, string>} choices the text of each value @param {string} [chosen] */
export const select = (choices, chosen) => element("select", "",
  ...Object.entries(choices).map(([value, text]) => new Option(text, value, false, value === chosen)));

/** @param {string} text @param {HTMLElement} control */
export function field(text, control) {
  control.setAttribute("aria-label", text); // The text of a label would include the options of a select.
  return element("label", "", element("span", "muted", text), control);
}

/** @param {Content[]} children */
export const row = (...children) => element("div", "fields", ...children);

/** Returns a button that does not submit its form. @param {string} text @param {() => void} onclick */
export const plainButton = (text, onclick) => Object.assign(element("button", "", text), { type: "button", onclick });

/** Closes what belongs to the page that the user leaves. */
export function closeDialogs() {
  actionError.hidePopover();
  fill("action-success");
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

/** Opens a modal dialog, unless one is open. @param {string} title @param {string} kind @param {HTMLElement} form */
function openDialog(title, kind, form) {
  const dialog = Object.assign(element("dialog", kind, form), { ariaLabel: title });
  if (document.querySelector("dialog[open]")) return dialog;
  const opener = document.activeElement;
  const part = opener?.parentElement?.closest("[id]");
  dialog.onclose = () => {
    dialog.remove();
    // A refresh may have replaced the button meanwhile.
    if (part && !opener?.isConnected) focusSuccessor(part, opener);
  };
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Opens a dialog that only shows something. @param {string} title @param {Content[]} content */
export function show(title, ...content) {
  const bar = element("div", "bar", element("h2", "", title), plainButton("Close", () => dialog.close()));
  const dialog = openDialog(title, "", element("div", "stack", bar, ...content));
}

/** Returns the open dialog of `ask` if closing it would lose input or the answer to its call. */
const unfinished = () => (question?.dialog.open && (question.isSaving() || question.isEdited()) ? question : undefined);

/** Asks before Escape discards input, and keeps a dialog open during its call. @param {Event} event */
function guardDismissal(event) {
  const open = unfinished();
  if (!open) return;
  event.preventDefault();
  if (open.isSaving()) open.dialog.querySelector(".alarm")?.replaceChildren(`${SAVING} Wait for its answer.`);
  else if (confirm(DISCARD)) open.dialog.close();
}

// A browser ignores every second refusal of the event `cancel`, so the key itself is refused. The key goes to the
// window, because the focus leaves the dialog when its control is removed or disabled.
addEventListener("keydown", (event) => event.key === "Escape" && guardDismissal(event));
addEventListener("cancel", (event) => event.cancelable && guardDismissal(event), { capture: true });
addEventListener("beforeunload", (event) => unfinished() && event.preventDefault());

/** Asks whether to leave an unfinished dialog once the address has changed, and restores the address if not. */
export function mayLeavePage() {
  const open = unfinished();
  if (!open || confirm(open.isSaving() ? `${SAVING} Leave without its answer?` : DISCARD)) return true;
  open.stay();
  return false;
}

/**
 * Opens a dialog. It closes when `action` succeeds, shows `success`, and then runs `after`. If `action` fails, the
 * dialog shows the error and keeps the input.
 * @param {{title: string, submit: string, isDestructive?: boolean, success?: string, action: () => Promise<unknown>,
 *   after?: () => Promise<unknown> | void}} options
 * @param {Content[]} content
 */
export function ask({ title, submit, isDestructive, success, action, after }, ...content) {
  const error = Object.assign(element("p", "alarm"), { role: "alert" });
  const proceed = element("button", isDestructive ? "primary danger" : "primary", submit);
  const cancel = plainButton("Cancel", () => dialog.close());
  const form = element("form", "stack", element("h2", "", title), ...content, error,
    element("div", "bar", element("span", ""), cancel, proceed));
  const dialog = openDialog(title, "question", form);
  const [opened, address, state] = [JSON.stringify(valuesIn(form)), location.href, history.state];
  if (dialog.open) {
    question = {
      dialog, isSaving: () => proceed.disabled, stay: () => history.pushState(state, "", address),
      isEdited: () => !isDestructive && JSON.stringify(valuesIn(form)) !== opened,
    };
  }
  const middle = () => ({ left: innerWidth / 3, top: scrollY + innerHeight / 3 });
  form.onsubmit = async (event) => {
    event.preventDefault();
    const page = location.hash;
    error.replaceChildren();
    proceed.disabled = cancel.disabled = true;
    try {
      await action();
    } catch (cause) {
      proceed.disabled = cancel.disabled = false;
      // The user may have left the page while the call was in progress.
      if (!dialog.open) return showError(cause, middle());
      error.replaceChildren(sentence(messageOf(cause) || "The page was refreshed meanwhile. Try again."));
      return proceed.focus();
    }
    dialog.close();
    if (success) showSuccess(success);
    try {
      if (location.hash === page) await after?.();
    } catch (cause) {
      if (cause instanceof AbandonedRead) return;
      showError(`The change was made, but this page does not show it yet. ${messageOf(cause)}`, middle());
    }
  };
}

/**
 * Asks for a deletion that the user confirms by typing a name.
 * @param {{title: string, name: string, consequence: string, action: () => Promise<unknown>,
 *   after?: () => Promise<unknown> | void}} options
 */
export function askToDelete({ title, name, consequence, action, after }) {
  const typed = input({ required: true });
  const checked = async () => {
    if (typed.value !== name) throw new Error(`The name does not match. Type ${name} to confirm.`);
    await action();
  };
  ask({ title, submit: "Delete", isDestructive: true, action: checked, after },
    note(consequence), field(`Type ${name} to confirm`, typed));
}
