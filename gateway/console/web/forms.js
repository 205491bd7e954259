// Form controls, and the modal dialog in which the user confirms every change.

import { element, find, messageOf, note } from "./dom.js";

/** @typedef {import("./dom.js").Content} Content */

/** @param {Partial<HTMLInputElement>} [properties] */
export const input = (properties) =>
  Object.assign(element("input", ""), { spellcheck: false, autocomplete: "off" }, properties);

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

/**
 * Opens a dialog. It closes when `action` succeeds, and then runs `after`. If `action` fails, the dialog shows the
 * error and keeps the input.
 * @param {{title: string, submit: string, isDestructive?: boolean, action: () => Promise<unknown>,
 *   after?: () => Promise<unknown> | void}} options
 * @param {Content[]} content
 */
export function ask({ title, submit, isDestructive, action, after }, ...content) {
  const error = Object.assign(element("p", "alarm"), { hidden: true, role: "alert" });
  const confirm = element("button", isDestructive ? "primary danger" : "primary", submit);
  const cancel = plainButton("Cancel", () => dialog.close());
  const form = element("form", "stack", element("h2", "", title), ...content, error,
    element("div", "bar", element("span", ""), cancel, confirm));
  const dialog = Object.assign(element("dialog", "question", form), { ariaLabel: title });
  dialog.onclose = () => dialog.remove();
  /** @param {HTMLElement} banner @param {unknown} cause */
  const report = (banner, cause) => Object.assign(banner, { hidden: false, textContent: messageOf(cause) });
  form.onsubmit = async (event) => {
    event.preventDefault();
    error.hidden = confirm.disabled = cancel.disabled = true;
    try {
      await action();
      dialog.close();
      await after?.();
    } catch (cause) {
      // The Escape key can close the dialog while its call is in progress.
      report(dialog.open ? error : find("error", HTMLElement), cause);
      confirm.disabled = cancel.disabled = false;
      if (dialog.open) confirm.focus();
    }
  };
  document.body.append(dialog);
  dialog.showModal();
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
