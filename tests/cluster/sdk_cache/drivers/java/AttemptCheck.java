package ringleader;

/** Prints whether a call has a reply after its timed-out attempt has answered, and after its retry has. */
final class AttemptCheck {
  private AttemptCheck() {}

  public static void main(String[] arguments) {
    Front.Call call = new Front.Call("", "first_read", null);
    int timedOut = call.beginAttempt();
    int retry = call.beginAttempt();
    for (int attempt : new int[] {timedOut, retry}) {
      call.answeredBy(attempt, Reply.declined("error"));
      System.out.println(call.reply() != null);
    }
  }
}
