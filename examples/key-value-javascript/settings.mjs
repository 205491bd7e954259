// Puts, gets and watches a key, and takes a lock. It calls the addresses of RING_COORDINATORS.
import { connect } from "ringleader";

const kv = connect({ cache: true });
const settings = await kv.bucket("settings");
await settings.put("theme", "dark");
console.log(`got ${(await settings.get("theme"))?.value}`);

for await (const theme of settings.watch("theme")) {
  console.log(`watched ${theme?.value}`);
  if (String(theme?.value) === "light") break;
  await settings.put("theme", "light");
}

const lock = await kv.lock("nightly");
try {
  // The commit fails if another client has taken the lock over.
  await settings.transaction().ifHeld(lock).put("report", "done").commit();
  console.log(`locked with the token ${lock.token}`);
} finally {
  await lock.release();
}
await kv.close();
