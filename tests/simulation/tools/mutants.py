"""Does the simulator see a fault? Switches each of the deliberate faults (lib/common/probes/mutants.h) on and looks for a seed that fails.

  mutants.py suite BUILD                     what CI runs: a few are found, and no product has any. Closing line: `N passed, N failed`
  mutants.py measure BUILD [NAME ...]        seeds until each is found, in several tries; prints a table, and fails if a try missed

MUTANTS says what each one breaks: the rule of the design (section 11), or what else was promised.
"""

import argparse
import os
import re
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(HERE)))
FOLDERS = ("coordinator", "node", "gateway", "jobs", "client", "replication", "lib")
PRODUCTS = ("ring-node", "ring-coordinator", "ringctl", "ring-bench", "ring-sim")
SEEDS_OF_A_TRY = 1_000_000  # how far apart the tries' first seeds are


@dataclass
class Mutant:
    name: str
    rule: str
    world: str  # the cheaper one that finds it
    is_quick: bool = False  # the suite finds it


RAFT, CLUSTER, REGIONS, DEPOSED, GATEWAYS = "raft", "cluster", "regions", "deposed", "gateways"
SICK = "sick"
KEY_VALUE, PREFIXES = "key-value", "prefixes"
MUTANTS = [
    Mutant("entries-trust-one-round", "prefixes: the partitions are joined without a round that finds no change", PREFIXES),
    Mutant("prefix-misses-split", "prefixes: a child of a split stands for its parent", PREFIXES),
    Mutant("prefix-ignores-locks", "prefixes: a read does not wait for the locks of a transaction", PREFIXES),
    Mutant("write-misses-prefix", "prefixes: a write does not invalidate the leases of its prefixes", PREFIXES),
    Mutant("ignores-prefix-era", "prefixes: a new leader does not wait for the leases of prefixes", PREFIXES),
    Mutant("grants-written-prefix", "prefixes: one is leased while a write of it is in the log", PREFIXES),
    Mutant("grants-locked-prefix", "prefixes: one is leased over the lock of a transaction", PREFIXES),
    Mutant("write-sends-no-notice", "prefixes: a write wakes no watch and no feed", PREFIXES),
    Mutant("writes-ignore-holds", "prefixes: writers do not wait for a reader that they keep spoiling", PREFIXES),
    Mutant("fill-misses-new-keys", "prefixes: a key that is written while its bucket is sorted gets no record", PREFIXES),
    Mutant("child-lists-foreign-keys", "prefixes: the child of a split lists the keys of its sibling", PREFIXES),
    Mutant("page-trusts-one-wave", "pages: a partition with further keys in the page is not asked again", PREFIXES),
    Mutant("feed-starts-before-history", "feeds: a page is read before its partition records changes", PREFIXES),
    Mutant("feed-skips-to-page", "feeds: the changes before a page are not delivered", PREFIXES),
    Mutant("feed-passes-page", "feeds: the changes after a page are delivered before it", PREFIXES),
    Mutant("feed-ignores-cursor", "feeds: the changes of keys beyond the cursor are delivered", PREFIXES),
    Mutant("feed-takes-page-of-child", "feeds: the page of a child stands for its parent", PREFIXES),
    Mutant("feed-children-lose-cursor", "feeds: the children of a split count as loaded", PREFIXES),
    Mutant("feed-waits-without-notice", "feeds: a shard rests without a notice", PREFIXES),
    Mutant("update-ignores-version", "buckets: an update does not compare the version", KEY_VALUE),
    Mutant("bucket-ignores-version", "buckets: a compare-and-set does not compare", KEY_VALUE, True),
    Mutant("transaction-ignores-version", "buckets: a transaction does not compare versions", KEY_VALUE),
    Mutant("write-ignores-unchanged", "buckets: a node does not compare the version of a plain write", KEY_VALUE),
    Mutant("no-receipt-of-a-commit", "service: a commit without a token leaves no receipt", KEY_VALUE),
    Mutant("version-loses-incarnation", "buckets: a version matches in a later table of the same name", KEY_VALUE),
    Mutant("bucket-finds-expired", "buckets: a condition finds an expired key", KEY_VALUE),
    Mutant("increment-resets-twice", "buckets: two increments both restart an expired counter", KEY_VALUE),
    Mutant("increment-overwrites", "buckets: converting bytes to a counter overwrites an increment", KEY_VALUE),
    Mutant("prefix-misses-deletes", "watches: the changes of a prefix lack its deleted keys", KEY_VALUE),
    Mutant("changes-since-anything", "watches: a node answers with changes that it does not remember", KEY_VALUE),
    Mutant("change-misses-nested-prefix", "watches: a change reaches only the shortest of its prefixes", KEY_VALUE),
    Mutant("watch-trusts-polled-item", "watches: a new version of an item without a lease is not read", KEY_VALUE),
    Mutant("lifetimes-trust-late-time", "buckets: a slow link prolongs the lifetime of a value", KEY_VALUE),
    Mutant("lifetimes-follow-client", "buckets: a client's own clock decides whether a value exists", KEY_VALUE),
    Mutant("kept-keys-end-in-outage", "buckets: the term of a kept key runs during an outage", KEY_VALUE),
    Mutant("stream-confuses-results", "service: a result goes to another call of its stream", KEY_VALUE),
    Mutant("write-trusts-clients-time", "leader: a write finds a value that a read has found expired", KEY_VALUE),
    Mutant("key-value-call-is-unnamed", "service: a retried write applies again", KEY_VALUE),
    Mutant("renewal-keeps-offered-term", "service: waiters count the term of the offer, not the holder's", KEY_VALUE),
    Mutant("waiter-restarts-term", "locks: each new first waiter starts a dead holder's term again", KEY_VALUE),
    Mutant("lock-token-restarts", "locks: the tokens of a deleted lock start again", KEY_VALUE),
    Mutant("prune-removes-held", "locks: pruning deletes a lock that is held", KEY_VALUE),
    Mutant("break-frees-at-once", "locks: the holder after a break does not wait for the old term", KEY_VALUE),
    Mutant("stopped-wait-keeps-lock", "locks: a wait that is stopped while it takes the lock keeps it", KEY_VALUE),
    Mutant("queue-is-ignored", "locks: every waiter acts as the first", KEY_VALUE),
    Mutant("queue-keeps-dead", "locks: a dead waiter keeps its place", KEY_VALUE),
    Mutant("queue-wakes-nobody", "locks: a waiter that leaves does not wake the next", KEY_VALUE),
    Mutant("queue-forgets-cutoff", "locks: each dead waiter stalls the queue again", KEY_VALUE),
    Mutant("queue-stall-is-unanswered", "locks: live waiters are cut off with the dead ones", KEY_VALUE),
    Mutant("lock-taken-early", "locks: a waiter takes over after half of the term", KEY_VALUE, True),
    Mutant("lock-token-repeats", "locks: a take-over keeps the token", KEY_VALUE, True),
    Mutant("lock-check-passes", "locks: a former holder's check passes", KEY_VALUE, True),
    Mutant("watch-drops-newest", "watches: a slow callback gets an older value instead of the newest", KEY_VALUE, True),
    Mutant("watch-trusts-unleased-read", "watches: a read without a lease is not repeated", KEY_VALUE, True),
    Mutant("no-receipts", "calls: a write leaves no receipt", GATEWAYS, True),
    Mutant("calls-evaluated-apart", "calls: a retry misses an attempt that is not applied yet", GATEWAYS, True),
    Mutant("late-first-attempt-applies", "calls: a first attempt ignores the receipt of its retry", GATEWAYS, True),
    Mutant("no-receipt-of-nothing", "calls: a retry whose condition fails leaves no receipt", GATEWAYS, True),
    Mutant("first-attempts-are-one-call", "calls: the second of two calls with one id is dropped", GATEWAYS, True),
    Mutant("resent-call-is-first", "calls: a gateway's own retry counts as a first attempt", GATEWAYS),
    Mutant("receipts-in-memory-only", "calls: a restart, a snapshot or a split loses the receipts", GATEWAYS),
    Mutant("batch-shares-its-id", "calls: the writes of a batch repeat each other", GATEWAYS, True),
    Mutant("no-table-receipts", "calls: a repeated creation or deletion of a table fails", GATEWAYS, True),
    Mutant("caching-client-asks-follower", "calls: a follower answers a caching client", GATEWAYS),
    Mutant("acknowledges-unerased", "23: a client acknowledges an invalidation and keeps the entry", CLUSTER, True),
    Mutant("deadline-checked-before", "23: a client checks the deadline 100 ms before it reads", CLUSTER),
    Mutant("deadline-from-receipt", "23: a client counts its deadline from the answer's receipt", CLUSTER),
    Mutant("drops-notices", "client cache: who watches an item is not told that it has changed", CLUSTER),
    Mutant("entries-outlive-incarnation", "23: a client's new session extends what its old one was granted", CLUSTER),
    Mutant("grants-while-pending", "23: a key is granted while a write of it is under way", CLUSTER),
    Mutant("grants-without-era", "23: a key is granted before its era is applied", CLUSTER),
    Mutant("insert-misses-collection", "23: the insert of an item does not invalidate its collection", CLUSTER, True),
    Mutant("page-revived", "23: an expired page ignores its invalidation, and the next grant revives it", CLUSTER),
    Mutant("ignores-collection-era", "23: a new leader does not wait for the era of a collection", CLUSTER),
    Mutant("releases-with-pages", "23: a client releases a collection of which it still has pages", CLUSTER),
    Mutant("grants-locked-collection", "23: a collection with a write lock is leased", CLUSTER),
    Mutant("delivery-keeps-pages", "indexes: a delivery does not invalidate cached pages", CLUSTER),
    Mutant("no-wait-at-failover", "23: a new leader does not wait for grants of earlier terms", CLUSTER),
    Mutant("only-last-era", "23: a new leader honours the eras of the last term only", CLUSTER),
    Mutant("overflow-drops-invalidation", "23: what a full lane can't take is dropped, and the session goes on", CLUSTER),
    Mutant("revocation-keeps-deadline", "23: a client acknowledges a revocation and keeps serving", CLUSTER),
    Mutant("revocation-not-awaited", "23: a leader forgets a revoked session before it acknowledges", CLUSTER),
    Mutant("evicts-silently", "23: a lapsed holder is forgotten without a revocation", CLUSTER),
    Mutant("refused-renewal-extends", "23: a slow or blocked client is renewed, but not waited for", DEPOSED, True),
    Mutant("shrinks-held", "23: a leader closes the eras where something is held", CLUSTER),
    Mutant("transfer-closes-early", "23: a transfer closes the eras before what was granted is taken back", CLUSTER),
    Mutant("waits-own-lease-term", "23: a new leader waits its own lease term, not that of the eras", CLUSTER),
    Mutant("alarms-only-from-errors", "jobs: a job that hangs raises no alarm", CLUSTER),
    Mutant("backups-unverified", "jobs: nothing looks for missing files", CLUSTER),
    Mutant("damage-not-shown", "jobs: a backup that has lost a file is reported as restorable", CLUSTER),
    Mutant("export-keeps-changes", "jobs: an export does not undo the changes after its moment", CLUSTER),
    Mutant("late-time-is-fresh", "time: a delayed time message dates changes", CLUSTER),
    Mutant("latest-is-stored", "jobs: a restore of `latest` does not wait for the newest changes", CLUSTER, True),
    Mutant("loads-unfenced", "jobs: a partition takes the writes of an earlier loader", DEPOSED, True),
    Mutant("location-unchecked", "jobs: an empty location is taken for the real one", CLUSTER),
    Mutant("manifest-unfenced", "jobs: a deposed leader can replace a manifest", DEPOSED, True),
    Mutant("moment-by-clock", "time: a backup's moment is that of the clocks, not of the logs", CLUSTER),
    Mutant("outage-ends-job", "jobs: a transient error is final", CLUSTER),
    Mutant("records-unfenced", "jobs: the metadata serves a deposed leader's runner", DEPOSED, True),
    Mutant("resume-skips", "jobs: a restore resumes after its checkpoint", CLUSTER),
    Mutant("retention-by-own-clock", "time: one clock decides when a history is deleted", DEPOSED, True),
    Mutant("times-always-exact", "time: times of day are restored although the clocks disagreed", CLUSTER),
    Mutant("batches-mix-items", "triggers: parallel batches hold changes of one item", CLUSTER),
    Mutant("item-failures-ignored", "triggers: a partial batch response counts as success", CLUSTER),
    Mutant("trigger-ends-at-split", "triggers: the children of a shard are not read", CLUSTER),
    Mutant("leads-without-commits", "sick machines: a leader whose appends do not arrive keeps leading", SICK),
    Mutant("slow-followers-starve", "sick machines: a follower with a slow disk counts as receiving nothing", SICK),
    Mutant("no-detours", "sick machines: a gateway reaches a node only directly", SICK, True),
    Mutant("reads-from-any-replica", "sick machines: eventual reads go to slow and stale replicas", SICK),
    Mutant("reads-return-to-barred", "sick machines: eventual reads try a node that is still barred", SICK),
    Mutant("waits-at-deposed-leader", "sick machines: a request waits at a leader whose successor is known", SICK),
    Mutant("no-relayed-reports", "sick machines: a node reports only directly to the metadata leader", SICK),
    Mutant("leads-without-contact", "sick machines: a node that reaches no coordinator keeps leading", SICK),
    Mutant("ignores-large-packets", "sick machines: the verdict ignores dropped large packets", SICK),
    Mutant("ignores-broken-links", "sick machines: the verdict ignores broken links", SICK),
    Mutant("ignores-round-trips", "sick machines: the verdict ignores slow links", SICK),
    Mutant("slow-without-peers", "sick machines: a link is slow although all others are as slow", SICK),
    Mutant("stop-is-outage", "sick machines: an orderly stop counts as an outage", SICK),
    Mutant("forgets-outages", "sick machines: a node leads again right after an outage", SICK),
    Mutant("keeps-stale-map", "sick machines: a stalled coordinator serves its clients by its own map", SICK),
    Mutant("sick-coordinator-leads", "sick machines: a metadata leader with bad links keeps leading", SICK),
    Mutant("stalled-coordinator-follows", "sick machines: a coordinator that applies nothing keeps its watchers", SICK),
    Mutant("stamps-by-clock", "regions 1: a write is stamped below the version that it replaces", REGIONS),
    Mutant("unchanged-is-unstamped", "regions 1: a delete of a missing item is not replicated", REGIONS),
    Mutant("forgets-alone", "regions 2: a tombstone goes before the other regions' older writes have come", REGIONS),
    Mutant("expiry-is-newest", "regions 3: expiry wins against a concurrent extension", REGIONS, True),
    Mutant("replicated-skips-gate", "regions 4: a replicated write passes a cache's lease", REGIONS),
    Mutant("serves-while-loading", "regions 5: a new replica serves before it has loaded", REGIONS),
    Mutant("skips-trimmed", "regions 6: trimmed records are skipped without a scan", REGIONS),
    Mutant("removal-sends-nothing", "regions 7: the survivors do not compare after a removal", REGIONS),
    Mutant("takes-any-namesake", "regions 8: a table of the same name is taken for the replica", REGIONS),
    Mutant("expires-alone", "regions 9: a region expires items by its own clock", REGIONS, True),
    Mutant("definitions-merge-whole", "regions 10: a change of one setting undoes that of another", REGIONS, True),
    Mutant("backdated-stays-old", "regions: a repair deletes a write that a slow clock has dated", REGIONS),
    Mutant("repair-keeps-old-writes", "regions: a repair brings back an item from before the reset", REGIONS),
    Mutant("repair-keeps-no-copy", "regions: a repair removes an item without a copy", REGIONS),
    Mutant("leaves-undrained", "regions: a replica leaves before its writes are delivered", REGIONS),
    Mutant("leaver-takes-writes", "regions: a leaving replica takes writes", REGIONS),
    Mutant("backfill-ignores-overlay", "indexes: a backfill sends an item that a pending write replaces", CLUSTER),
    Mutant("expiry-is-unconditional", "expiry: an item is deleted although it was extended", CLUSTER),
    Mutant("index-keeps-old-entry", "indexes: the entry under an item's former index key stays", CLUSTER, True),
    Mutant("search-ignores-changes", "vectors: a search structure does not follow applied entries", CLUSTER, True),
    Mutant("index-round-not-repeated", "indexes: a failed delivery counts as done", CLUSTER),
    Mutant("writes-pass-definition", "indexes: writes are evaluated while a new definition is unapplied", CLUSTER),
    Mutant("commit-not-recorded", "transactions: the home commits without logging a record", CLUSTER),
    Mutant("answers-unstaged", "transactions: a caller is answered before the staged record is durable", "transactions"),
    Mutant("staged-answer-unconfirmed", "transactions: a deposed home answers from its staged record", "transactions"),
    Mutant("commit-precedes-record", "transactions: locks are committed while the record is only staged", "transactions"),
    Mutant("recovery-commits-a-part", "transactions: a new home commits although a lock is missing", "transactions"),
    Mutant("recovery-aborts-unanswered", "transactions: a new home takes no answer for no lock", "transactions"),
    Mutant("abort-is-not-logged", "transactions: a staged record outlives its abort", "transactions"),
    Mutant("retry-passes-staged", "transactions: a retry does not wait for a staged attempt", "transactions"),
    Mutant("full-disk-keeps-locks", "transactions: on a full disk, none commits or aborts", "transactions"),
    Mutant("grants-locked-item", "transactions: an item with a write lock is leased", CLUSTER),
    Mutant("prepare-skips-gate", "transactions: an item is locked while a cache holds it", CLUSTER),
    Mutant("reads-ignore-locks", "transactions: a linearizable read does not wait for a write lock", CLUSTER),
    Mutant("request-token-forgotten", "transactions: a repeated request token is applied again", CLUSTER),
    Mutant("stream-omits-deletes", "streams: a delete leaves no record", CLUSTER),
    Mutant("reads-ignore-boundaries", "streams: a gateway with an old map reads past the end of a shard", GATEWAYS, True),
    Mutant("transactional-read-unchecked", "transactions: the second round of a read accepts changed items", CLUSTER),
    Mutant("unanswered-home-aborts", "transactions: locks are released when their home does not answer", CLUSTER),
    Mutant("writes-ignore-locks", "transactions: a plain write passes a lock", CLUSTER, True),
    Mutant("writes-ignore-shared-locks", "transactions: a write passes the shared lock of a check", CLUSTER, True),
    Mutant("seals-undelivered", "splits: the parent seals with index changes left", CLUSTER, True),
    Mutant("child-range-cut-short", "splits: a child discards the end of its own range", CLUSTER, True),
    Mutant("children-drop-locks", "splits: the children lose their parent's locks", CLUSTER, True),
    Mutant("acknowledges-unsynced", "7: an append is acknowledged before it is synced", RAFT),
    Mutant("always-sole-copy", "exactly once: a failed condition leaves no record though copies are about", DEPOSED, True),
    Mutant("answers-before-applied", "evaluation: an answer leaves before what it saw is applied", CLUSTER),
    Mutant("answers-unconfirmed", "2, 5: a failed condition is answered without confirmed leadership", DEPOSED, True),
    Mutant("any-answer-confirms-all", "3: an answer to any round confirms the newest", RAFT),
    Mutant("applied-index-apart", "8: the applied index is written before its data", CLUSTER),
    Mutant("applies-own-clock", "18: what is applied depends on the replica's clock", CLUSTER),
    Mutant("attempts-evaluated-apart", "exactly once: a copy of a write under way is evaluated again", CLUSTER),
    Mutant("records-too-early", "6: a process promises for longer than its record says, and its successor trusts that", RAFT),
    Mutant("fills-later-voter", "11: a wiped voter is filled by a snapshot from before it was one", RAFT),
    Mutant("away-counts-twice", "6: a restarted voter takes itself to have been away for longer than it was", RAFT),
    Mutant("commits-by-new-voters", "14: in a joint configuration the new majority alone commits", RAFT),
    Mutant("compacts-undurable", "13: the log is truncated up to the applied index, durable or not", RAFT, True),
    Mutant("counts-older-terms", "1: entries of older terms commit by counting", RAFT),
    Mutant("counts-unsynced-self", "7: a leader counts its own entries before they are synced", RAFT),
    Mutant("damage-is-torn-write", "10: damaged entries are taken for ones that were never written", RAFT),
    Mutant("doubt-settled-alone", "10: an entry in doubt is discarded without asking enough voters", RAFT),
    Mutant("evaluates-without-overlay", "evaluation does not see the writes that are under way", CLUSTER, True),
    Mutant("every-read-is-eventual", "2: a read is answered by whatever the replica has", CLUSTER),
    Mutant("failed-sync-goes-on", "7: after a failed sync the log goes on", RAFT),
    Mutant("first-record-not-copied", "12: a snapshot of a new replica has no state", CLUSTER),
    Mutant("heartbeat-commits-all", "a heartbeat calls committed what the follower may not have", RAFT, True),
    Mutant("ignores-zones", "placement: two replicas in a zone while another zone has none", CLUSTER),
    Mutant("zones-without-cap", "placement: all replicas may be in one zone, and stay there", CLUSTER, True),
    Mutant("installs-before-recorded", "12: the state machine changes over before the log's record is durable", RAFT),
    Mutant("lease-from-receipt", "4: a lease starts when the round was answered", RAFT),
    Mutant("lease-outlives-transfer", "5: lease reads go on after a transfer was sent", RAFT),
    Mutant("lease-without-end", "4: a lease does not run out", RAFT),
    Mutant("destroys-who-votes", "20: an order to destroy a replica without a log comes when it has one", CLUSTER),
    Mutant("learner-runs-ahead", "14: a learner is sent entries that may never count", RAFT),
    Mutant("leaves-joint-uncommitted", "14: the joint configuration is left before it is committed", RAFT),
    Mutant("asks-no-voter", "23: a new leader counts from the last round that it confirmed itself", RAFT),
    Mutant("forgets-own-rounds", "23: a voter does not count the rounds that it sent as a leader", RAFT),
    Mutant("leaves-joint-unconfirmed", "23: a joint change ends before its voters have confirmed a round", RAFT),
    Mutant("forgets-what-voters-told", "23: a leader does not pass on what its voters told it", RAFT),
    Mutant("speaks-unrecorded", "6: a process promises what its record does not say yet", RAFT),
    Mutant("elects-by-new-voters", "14: in a joint configuration the new majority alone elects", RAFT),
    Mutant("grants-while-shrinking", "23: a key is granted where its leader is closing the eras", CLUSTER),
    Mutant("no-record-of-nothing", "exactly once: a failed condition of a repeated attempt leaves no record", CLUSTER),
    Mutant("no-session-records", "exactly once: a write leaves no record", CLUSTER, True),
    Mutant("no-stickiness", "6: a follower that hears its leader votes for another", RAFT),
    Mutant("no-tombstones", "15: a removed replica leaves nothing behind", CLUSTER),
    Mutant("one-step-change", "14: voters change in one step", RAFT),
    Mutant("orphan-takes-any-entry", "22: another leader's entry is taken for the own write", CLUSTER),
    Mutant("overlay-keeps-refused", "evaluation sees writes that were refused", CLUSTER),
    Mutant("plans-unfenced", "20: an older plan overwrites a newer one", CLUSTER),
    Mutant("retry-is-a-new-write", "exactly once: the client's retry has a new sequence", CLUSTER),
    Mutant("segment-name-unsynced", "7: the name of a new segment is not synced", RAFT),
    Mutant("serves-before-own-entry", "2: a leader serves before it has applied its own first entry", RAFT, True),
    Mutant("sessions-in-memory-only", "exactly once: records are not stored and in no snapshot", CLUSTER),
    Mutant("stands-below-promise", "10: a replica that lost entries stands for election", RAFT),
    Mutant("sticks-between-terms-only", "6: who came into a candidate's term since it heard its leader votes", RAFT),
    Mutant("strays-stay", "placement: a learner that no plan names stays", CLUSTER),
    Mutant("miss-is-absent", "disk: an item whose read would wait is not found", "disk", True),
    Mutant("miss-is-damage", "disk: a read that would wait counts as damage", "disk", True),
    Mutant("load-fills-recent-items", "disk: the pool's old value enters the cache of items", "disk", True),
    Mutant("write-overtakes-parked", "disk: a write passes a parked write of its key", "disk", True),
    Mutant("dropped-parked-succeeds", "disk: the end of a term acknowledges its parked writes", "disk", True),
    Mutant("loaded-parks-again", "disk: a request whose blocks were evicted never ends", "disk", True),
    Mutant("unchecked-replica-votes", "24: a replica votes and leads before it is checked", "copies", True),
    Mutant("location-has-two-writers", "jobs: a clone writes to its original's backup location", "clones"),
    Mutant("new-writer-does-not-watch", "jobs: a clone that starts early takes the backup location", "clones"),
    Mutant("token-needs-overwrite", "jobs: a token that cannot be replaced is not renewed", "clones"),
    Mutant("writer-token-stays", "jobs: the location's token is never renewed", "clones"),
    Mutant("copied-directory-runs-jobs", "jobs: a copied directory at its old address runs them", "clones"),
    Mutant("old-copy-keeps-serving", "nodes that an old copy has confirmed keep leading", "clones"),
    Mutant("paused-leader-blames-nodes", "health: a paused coordinator declares its nodes dead", "copies"),
    Mutant("hit-survives-clock-jump", "cache: a hit ignores a jump of the time of day", "copies"),
    Mutant("kept-keys-in-memory-only", "buckets: a reopened replica does not know its kept keys", "copies"),
    Mutant("entries-join-torn-pages", "buckets: the pages of Entries are joined across a write", KEY_VALUE),
    Mutant("key-value-first-attempt-is-new", "calls: a resent first attempt of kv.proto applies again", KEY_VALUE),
    Mutant("resent-first-attempt-is-new", "calls: a resent first attempt of an SDK applies again", GATEWAYS),
    Mutant("copy-trusts-addresses", "25: a coordinator at a new address uses the stored ones", "copies", True),
    Mutant("witness-ignored", "11: a replica whose log has lost its end votes", "damage", True),
    Mutant("suspect-log-is-trusted", "11: a replica whose log lost promises goes on", RAFT),
    Mutant("takes-older-acknowledgements", "9: an acknowledgement of an older term counts", RAFT),
    Mutant("unknown-called-deadline", "22: the library calls an unknown outcome a failure", CLUSTER, True),
    Mutant("unknown-called-refused", "22: a node calls an unknown outcome a refusal", CLUSTER),
    Mutant("votes-after-restart", "6: a restarted voter forgets the leader that it had promised", RAFT),
    Mutant("votes-below-promise", "10: a replica that lost entries votes for who lacks them", RAFT),
    Mutant("votes-for-older-logs", "a vote for a candidate with an older log", RAFT),
    Mutant("wiped-voter-returns", "11: a voter that lost its log votes and is filled", RAFT),
]
QUICK_SEEDS = 150

# Seeds rarely find these mutants, so a unit test must fail with each. tests/simulation/CMakeLists.txt lists the files.
CAUGHT_BY_TESTS = {
    "late-time-is-fresh": "CheckedTimeTest.ALateMessageDoesNotMakeTheLatestTimeEarly",
    "orphan-takes-any-entry": "LostTermsTest.BatchesOfTwoTermsAtOneIndexAreBothAnswered",
    "plans-unfenced": "Metadata.OlderReportsAndPlansChangeNothing",
    "resume-skips": "InterruptedWorkTest.ARestoreResumesWithTheFirstFileThatItHadNotLoaded",
    "revocation-not-awaited": "LeaseGateTest.OneRevocationEndsAllGrantsOfASession",
    "shrinks-held": "PartitionCacheTest.ErasAreClosedWhereNothingIsHeld",
    "unanswered-home-aborts": "InterruptedWorkTest.AParticipantKeepsItsLocksWhileTheHomeDoesNotAnswer",
    "unknown-called-refused": "LostTermsTest.BatchesOfTwoTermsAtOneIndexAreBothAnswered",
}


def placed():
    """Names of the mutants in the source."""
    names = set()
    for folder in FOLDERS:
        for path, _, files in os.walk(os.path.join(ROOT, folder)):
            for file in files:
                with open(os.path.join(path, file), encoding="utf-8") as source:
                    text = source.read() if file.endswith((".cc", ".h")) else ""
                found = set(re.findall(r'MUTANT\("([^"]+)"\)', text))
                if found and file.endswith(".h") and file != "mutants.h":
                    raise SystemExit(f"{path}/{file}: a mutant in a header would be compiled both ways into one program")
                names |= found if file.endswith(".cc") else set()
    return names


@dataclass
class Try:
    seeds: int
    checker: str  # empty: not found
    seed: int = 0


def checker_of(violation, errors):
    """Which check a violation comes from."""
    known = (("ended by signal", "CHECK"), ("applied different histories", "equal histories"), ("takes it that nothing was confirmed", "rounds before a leader"), ("both lead", "one leader a term"), ("log matching: ", "figure 3"), ("leader completeness: ", "figure 3"), ("committed entry ", "figure 3"), ("election safety: ", "figure 3"),
             ("not linearizable", "linearizability"), ("the gate: ", "the gate"), ("can't be read", "linearizability"), ("rows: ", "rows are kept"), ("replicas differ", "replicas agree"), ("hold different state", "equal state at equal index"), ("lost its state", "no state is lost"),
             ("which has a log and votes", "no voter is destroyed"), ("has derived something", "notices arrive"),
             ("epoch fell", "epochs grow"), ("zones", "placement"), ("badly placed", "placement"), ("no fault explains", "errors are true"),
             ("not healthy", "health after healing"), ("not served", "served after healing"), ("not serving", "served after healing"),
             ("not converged", "converged after healing"), ("did not form", "served after healing"),
             ("coordinators differ", "coordinators agree"), ("no answer in time", "served after healing"))
    for text, checker in known:
        if text in violation:
            if checker != "CHECK":
                return checker
            failed = re.findall(r"([\w]+\.(?:cc|h)):\d+: CHECK failed", errors)
            return f"CHECK in {failed[-1]}" if failed else "the process ended"
    return violation[:60]


def run(words):
    """(seeds that were run, what failed or None, standard error)"""
    runs = subprocess.run(words, capture_output=True, text=True, errors="replace")
    count = re.search(r"^(\d+) seeds, ", runs.stdout, re.M)
    if count is None:
        raise SystemExit(f"{' '.join(words)}: ended with {runs.returncode} and no count\n{runs.stdout}{runs.stderr}")
    failed = re.search(r"^FAILED (.*)$", runs.stdout, re.M)
    return int(count.group(1)), failed.group(1) if failed else None, runs.stderr


def look_for(binary, mutant, first, seeds_max):
    """Runs seeds from `first` on until one fails that passes without the mutant."""
    seeds = 0
    while seeds < seeds_max:
        words = [binary, "--world", mutant.world, "--jobs", "1"]
        count, failed, errors = run(words + ["--mutant", mutant.name, "--until-failure", "--seeds", f"{first + seeds}-{first + seeds_max - 1}"])
        seeds += count
        seed = first + seeds - 1
        if failed is None:
            break
        if run(words + ["--seed", str(seed)])[1] is None:
            return Try(seeds, checker_of(failed, errors), seed)
        print(f"seed {seed} of {mutant.world} fails without {mutant.name} too", flush=True)
    return Try(seeds, "")


def check_table(binary):
    """What the table, the source and the program say of each other."""
    wrong = []
    listed = {mutant.name for mutant in MUTANTS}
    has = set(subprocess.run([binary, "--list-mutants"], capture_output=True, text=True, check=True).stdout.split())
    for what, names in (("in the source, not in the table of mutants.py", placed() - listed),
                        ("in the table, not in the source", listed - placed()),
                        ("in the source, not in the program: run cmake", placed() - has)):
        wrong += [f"{name}: {what}" for name in sorted(names)]
    return wrong


def check_products(build):
    """No product has a mutant's name in it; the program made for them has all, or this would prove nothing."""
    wrong = []
    with open(f"{build}/bin/mutants/ring-sim-mutants", "rb") as file:
        own = file.read()
    wrong += [f"ring-sim-mutants does not have {m.name}" for m in MUTANTS if m.name.encode() not in own]
    for product in PRODUCTS:
        with open(f"{build}/bin/{product}", "rb") as file:
            program = file.read()
        wrong += [f"{product} has mutant {m.name}" for m in MUTANTS if m.name.encode() in program]
    return wrong


def check_traces(build):
    """With no mutant on, the program runs as the one without any."""
    wrong = []
    for world in (RAFT, CLUSTER):
        traces = set()
        for binary in ("bin/ring-sim", "bin/mutants/ring-sim-mutants"):
            once = subprocess.run([f"{build}/{binary}", "--world", world, "--seed", "1"], capture_output=True, text=True, errors="replace")
            found = re.search(r"trace (\w+)", once.stdout)
            traces.add(found.group(1) if found else f"none of {binary}")
        if len(traces) != 1:
            wrong.append(f"seed 1 of {world}: {sorted(traces)}")
    return wrong


def check_test(build: str, name: str) -> list[str]:
    """The mutant's unit test passes without it, and fails with it."""
    def passes(mutant: str) -> bool:
        return subprocess.run([f"{build}/bin/mutants/unit-mutants", f"--gtest_filter={CAUGHT_BY_TESTS[name]}"],
                              env={**os.environ, "RINGLEADER_MUTANT": mutant}, capture_output=True).returncode == 0

    if not passes(""):
        return [f"{CAUGHT_BY_TESTS[name]} fails without a mutant"]
    return [f"{name}: not caught by {CAUGHT_BY_TESTS[name]}"] if passes(name) else []


def suite(build):
    binary = f"{build}/bin/mutants/ring-sim-mutants"
    passed = failed = 0
    for check in (check_table(binary), check_products(build), check_traces(build),
                  *(check_test(build, name) for name in CAUGHT_BY_TESTS)):
        failed += bool(check)
        passed += not check
        for line in check:
            print(line, flush=True)
    for mutant in MUTANTS:
        if not mutant.is_quick:
            continue
        attempt = look_for(binary, mutant, 1, QUICK_SEEDS)
        passed += bool(attempt.checker)
        failed += not attempt.checker
        print(f"{mutant.name}: " + (f"found by seed {attempt.seed} of {mutant.world}: {attempt.checker}" if attempt.checker
                                    else f"not found in {attempt.seeds} seeds of {mutant.world}"), flush=True)
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0


def row(mutant, tries):
    found = [attempt.seeds for attempt in tries if attempt.checker]
    checkers = [attempt.checker for attempt in tries if attempt.checker]
    common = "; ".join(sorted(statistics.multimode(checkers))) or "-"
    median = f"{statistics.median(found):g}" if found else "-"
    return (f"| {mutant.name} | {mutant.rule} | {mutant.world} | {len(found)} of {len(tries)} | {median} | "
            f"{max(attempt.seeds for attempt in tries)} | {common} |")


def measure(build, arguments):
    binary = f"{build}/bin/mutants/ring-sim-mutants"
    wanted = [m for m in MUTANTS if (m.name in arguments.names if arguments.names else m.name not in CAUGHT_BY_TESTS)]
    print("| mutant | rule broken | world | found | median seeds | most | by |\n|" + " --- |" * 7, flush=True)
    with ThreadPoolExecutor(arguments.jobs) as pool:
        waiting = [(mutant, [pool.submit(look_for, binary, mutant, (number + 1) * SEEDS_OF_A_TRY + arguments.offset, arguments.seeds_max)
                             for number in range(arguments.tries)]) for mutant in wanted]
        for mutant, tries in waiting:
            print(row(mutant, [attempt.result() for attempt in tries]), flush=True)
    missed = sum(not all(attempt.result().checker for attempt in tries) for _, tries in waiting)
    print(f"{len(wanted) - missed} passed, {missed} failed")
    return 1 if missed else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=("suite", "measure"))
    parser.add_argument("build")
    parser.add_argument("names", nargs="*")
    parser.add_argument("--tries", type=int, default=5)
    parser.add_argument("--seeds-max", type=int, default=5000)
    parser.add_argument("--offset", type=int, default=1, help="the first seed of each try, within its million")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_intermixed_args()
    return suite(arguments.build) if arguments.what == "suite" else measure(arguments.build, arguments)


if __name__ == "__main__":
    sys.exit(main())
