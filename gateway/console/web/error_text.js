// Rewords the API's errors, which repeat DynamoDB's words for the sake of SDKs, for the user of a form.

const CONSTRAINT = /Value (?:'(.*?)' )?at '([\w.]+)' failed to satisfy constraint: Member must ([^;]*)(?:; )?/gs;
const PREAMBLE = /^\d+ validation errors? detected: |One or more parameter values were invalid: /g;

/** Turns a name in camel case into words. @param {string} name */
const wordsOf = (name) => name.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** @param {string} _ @param {string | undefined} value @param {string} path @param {string} rule */
function explainConstraint(_, value, path, rule) {
  const subject = wordsOf(path.replace(/.*\./, "")).toLowerCase();
  const demand = rule.replace(/^have length greater than or equal to/, "have a length of at least")
    .replace(/^have length less than or equal to/, "have a length of at most");
  return `The ${subject}${value ? ` "${value}"` : ""} must ${demand}. `;
}

/** @param {string} type such as AccessDeniedException @param {string} message */
export function explainError(type, message) {
  if (type.startsWith("UnrecognizedClient")) {
    return "The cluster does not accept this access key. Its ID or session token is mistyped, or the key has been " +
      "deactivated or deleted. Sign in with an active key.";
  }
  if (type.startsWith("ExpiredToken")) return "These temporary keys have expired. Sign in with new ones.";
  if (type.includes("Signature") && message.includes("does not match")) {
    return "The secret access key does not belong to this access key ID. Check both, and sign in again.";
  }
  const words = wordsOf(type.replace(/Exception$/, ""));
  if (message.startsWith(words)) return message;
  if (words !== "Validation") return `${words}: ${message}`;
  return `Invalid request: ${message.replace(PREAMBLE, "").replace(CONSTRAINT, explainConstraint).trim()}`;
}
