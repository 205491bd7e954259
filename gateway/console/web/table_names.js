// Lists the tables for a page. A user who may not list them gets a field for a table's name instead.

import { listTables } from "./api.js";
import { find } from "./dom.js";
import { reporting, resourceName } from "./forms.js";
import { ifAllowed } from "./page.js";

const form = find("table-by-name", HTMLFormElement);

/** Shows the field, which opens a table on this page. Without a page, hides it. @param {string} [page] */
export function offerTableField(page) {
  form.hidden = !page;
  form.onsubmit = reporting(() => {
    location.hash = `${page}/${resourceName(find("typed-table", HTMLInputElement), "table")}`;
  });
}

/** Returns nothing if the user may not list the tables. @param {string} page */
export async function tableNamesFor(page) {
  const names = await ifAllowed("ListTables", listTables);
  // A refusal that is remembered takes no read, so leaving the page does not end this call.
  if (!find(page, HTMLElement).hidden) offerTableField(names ? undefined : page);
  return names;
}
