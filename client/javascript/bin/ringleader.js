#!/usr/bin/env node
require("../program.js").run("ringleader");
