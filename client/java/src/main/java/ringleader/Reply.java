package ringleader;

/** A reply of the agent. The reason and the advice explain why it has no ticket. A scope ends on the boot clock. */
record Reply(int kind, String reason, String advice, byte[] ticket, byte[] body, Board board, long scope,
    long scopeEndNs) {
  static final int ANSWER = 0;
  static final int NEEDS_VERDICT = 1;
  static final int DECLINED = 2;
  static final int FAILED = 3;
  static final Reply SLOW = declined("agent_slow");
  static final Reply CANCELED = declined("canceled");

  static Reply declined(String reason) {
    return new Reply(DECLINED, reason, "", new byte[0], new byte[0], null, 0, 0);
  }

  static Reply failed(byte[] cause) {
    return new Reply(FAILED, "agent_failed", "", new byte[0], cause, null, 0, 0);
  }
}
