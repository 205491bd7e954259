// The certificates and the keys for a secured cluster. Keys are found as in C++ (client/connection/aws_profile.h).
const builtins = require("../builtins.js");
const { UnavailableError, ValidationError } = require("./errors.js");

const { fs, os, path, performance } = builtins;

// The name that all servers share would also match a node, which must never receive a secret.
const SERVER_NAMES = ["coordinator.ringleader.internal", "gateway.ringleader.internal"];
const KEY_HEADERS = ["ringleader-access-key-id", "ringleader-secret-access-key", "ringleader-session-token"];
const PROFILE_AGE_MAX_MS = 1000;

/** @typedef {import("./index").Credentials} Keys */

/**
 * @param {string} file
 * @param {string[]} sections
 */
function settingsIn(file, sections) {
  /** @type {Record<string, string>} */
  const found = {};
  let isWanted = false;
  for (const line of fs.existsSync(file) ? fs.readFileSync(file, "utf8").split("\n") : []) {
    const [, section, name, value] = /^\s*(?:\[\s*(.*?)\s*\]|(\w+)\s*=\s*(.*?)\s*$)/.exec(line) ?? [];
    if (section) isWanted = sections.includes(section);
    else if (name && isWanted) found[name.toLowerCase()] = value;
  }
  return found;
}

/** @param {string} name */
function readProfile(name) {
  const { AWS_CONFIG_FILE: config, AWS_SHARED_CREDENTIALS_FILE: shared } = process.env;
  const folder = path.join(os.homedir(), ".aws");
  const found = {
    ...settingsIn(config || path.join(folder, "config"), [`profile ${name}`, ...(name === "default" ? [name] : [])]),
    ...settingsIn(shared || path.join(folder, "credentials"), [name]),
  };
  // A profile with role_arn stands for that role, so its own keys would act as the wrong principal.
  if (found.role_arn || !found.aws_access_key_id || !found.aws_secret_access_key) return undefined;
  const { aws_access_key_id: accessKeyId, aws_secret_access_key: secretAccessKey } = found;
  return { accessKeyId, secretAccessKey, sessionToken: found.aws_session_token };
}

/** @returns {() => Keys} */
function defaultKeys() {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey = "" } = process.env;
  if (accessKeyId) {
    const keys = { accessKeyId, secretAccessKey, sessionToken: process.env.AWS_SESSION_TOKEN };
    return () => keys;
  }
  const name = process.env.AWS_PROFILE || process.env.AWS_DEFAULT_PROFILE || "default";
  const first = readProfile(name);
  if (!first) {
    throw new ValidationError(
      `a secured cluster needs credentials. Pass them, set AWS_ACCESS_KEY_ID, or give the profile '${name}' an ` +
        "aws_access_key_id and an aws_secret_access_key. role_arn, credential_process and SSO are not supported",
    );
  }
  let [keys, readAt] = [first, performance.now()];
  return () => {
    if (performance.now() - readAt > PROFILE_AGE_MAX_MS)
      [readAt, keys] = [performance.now(), readProfile(name) ?? keys];
    return keys;
  };
}

/**
 * @param {unknown} cause
 * @returns {never}
 */
function failProvider(cause) {
  throw new UnavailableError(`the provider of the credentials has failed: ${cause}`, { cause });
}

/**
 * @param {string[]} keys
 * @returns {Record<string, string>}
 */
function keyHeadersOf(keys) {
  return Object.fromEntries(keys.map((key, index) => [KEY_HEADERS[index], key]).filter(([, key]) => key));
}

class Security {
  #provider;
  #certificates;
  /** @type {string[] | undefined} */
  #keys;

  /**
   * @param {string} folder
   * @param {import("./index").ConnectOptions["credentials"]} credentials
   */
  constructor(folder, credentials) {
    this.folder = path.resolve(folder);
    try {
      this.#certificates = this.#read();
    } catch (error) {
      throw new ValidationError(`certificates must be the folder \`client\` of \`ringctl security init\`: ${error}`);
    }
    this.#provider = typeof credentials === "function" ? credentials : credentials ? () => credentials : defaultKeys();
  }

  #read() {
    const [ca, identity] = ["ca.pem", "identity.pem"].map((name) => fs.readFileSync(path.join(this.folder, name)));
    const certificates = { ca, key: identity, cert: identity };
    builtins.tls.createSecureContext(certificates);
    return certificates;
  }

  /** Returns the options of tls.connect() that can pass to another thread. */
  certificates() {
    try {
      this.#certificates = this.#read();
    } catch {
      // A renewal may be replacing the files at this moment.
    }
    return { ...this.#certificates, servername: SERVER_NAMES[0], ALPNProtocols: ["h2"] };
  }

  /**
   * Returns the access key id, the secret and the session token, as the same array for as long as they do not change.
   * It returns a promise only if the provider does.
   * @returns {string[] | Promise<string[]>}
   */
  keys() {
    /** @type {any} */
    let provided;
    try {
      provided = this.#provider();
    } catch (cause) {
      failProvider(cause);
    }
    if (!provided?.then) return this.#checked(provided);
    return Promise.resolve(provided).then((keys) => this.#checked(keys), failProvider);
  }

  /** @param {Keys} keys */
  #checked({ accessKeyId, secretAccessKey, sessionToken }) {
    const parts = [accessKeyId, secretAccessKey, sessionToken ?? ""];
    if (this.#keys?.every((part, index) => part === parts[index])) return this.#keys;
    if (parts.every((part) => typeof part === "string" && /^[ -~]*$/.test(part))) return (this.#keys = parts);
    throw new ValidationError("the credentials lack a part, or contain a character that no key has");
  }
}

/** @type {(host: string, certificate: import("node:tls").PeerCertificate) => Error | undefined} */
function checkServerIdentity(_, { subjectaltname = "" }) {
  if (SERVER_NAMES.some((name) => subjectaltname.split(", ").includes(`DNS:${name}`))) return undefined;
  return new Error("the server's certificate is not that of a coordinator or a gateway");
}

module.exports = { SERVER_NAMES, Security, checkServerIdentity, keyHeadersOf };
