// A Jest environment that gives each test file a process, with the options of testEnvironmentOptions.ringleader.
const { start } = require("./index.js");

// npm links a package that it installs from a folder, so the project's node_modules may not be above this file.
const paths = [__dirname, process.cwd(), ...(require.main?.paths ?? [])];
/** @type {typeof import("jest-environment-node")} */
const { TestEnvironment } = require(require.resolve("jest-environment-node", { paths }));

module.exports = class RingleaderEnvironment extends TestEnvironment {
  /** @param {ConstructorParameters<typeof TestEnvironment>} given */
  constructor(...given) {
    super(...given);
    this.options = /** @type {import("./index").Options} */ (given[0].projectConfig.testEnvironmentOptions.ringleader);
  }

  async setup() {
    await super.setup();
    this.ringleader = await start(this.options);
    this.global.ringleader = this.ringleader;
    Object.assign(this.global.process.env, this.ringleader.env);
    delete this.global.process.env.AWS_PROFILE; // the SDK would prefer its real keys
  }

  async teardown() {
    await this.ringleader?.stop();
    await super.teardown();
  }
};
