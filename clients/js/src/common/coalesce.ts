/** Returns a function that schedules the action, by default in a microtask. All calls before it runs share that one run. */
export function coalesce(action: () => void, schedule: (run: () => void) => void = run => queueMicrotask(run)): () => void {
  let isScheduled = false;
  return () => {
    if (!isScheduled) {
      isScheduled = true;
      schedule(() => {
        isScheduled = false;
        action();
      });
    }
  };
}
