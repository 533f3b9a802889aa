/** An application's hub with only the basic methods. The test gives its replies, one call at a time. */
export class FakeHub {
  state = "Disconnected";
  calls = [];
  startError = null;
  starts = 0;
  noticesEnabled = 0;

  // Whether the connection carries anything still.
  isDead = false;
  #handlers = {};
  #onclose;
  #arrived = () => {};

  on(event, handler) {
    (this.#handlers[event] ??= []).push(handler);
  }

  onclose(callback) {
    this.#onclose = callback;
  }

  onreconnecting() {}

  onreconnected() {}

  async start() {
    this.starts++;
    if (this.startError) {
      throw this.startError;
    }

    this.state = "Connected";
    this.isDead = false;
  }

  async stop() {
    if (this.state === "Connected") {
      this.break(undefined);
    }
  }

  invoke(method, ...args) {
    if (["EnablePresenceNotices", "EnableConcurrentPresenceCalls", "WatchPresenceKeys", "IdentifyPresenceClient"].includes(method) ||
      (method === "presence.probe" && !this.isDead)) {
      this.noticesEnabled += Number(method === "EnablePresenceNotices");
      return Promise.reject(new Error(`Failed to invoke '${method}' due to an error on the server. HubException: Method does not exist.`));
    }

    if (method === "presence.probe") {
      return new Promise(() => {});
    }

    return new Promise((resolve, reject) => {
      this.calls.push({ method, args, resolve, reject });
      this.#arrived();
    });
  }

  /** The oldest call that nobody has looked at; waits for it. */
  async call() {
    while (this.calls.length === 0) {
      await new Promise(resolve => (this.#arrived = resolve));
    }

    const { method, args, resolve, reject } = this.calls.shift();
    return {
      text: [method, ...args],
      answer: resolve,
      lose: () => reject(new Error("a request failed")),

      // Without a reason it is an exception that the server keeps to itself.
      refuse: (reason, code = "") =>
        reject(new Error(`An unexpected error occurred invoking '${method}' on the server.${reason ? ` ${code}HubException: ${reason}` : ""}`)),
    };
  }

  /** Answers the next call and says which it was. */
  async answer(ref) {
    const call = await this.call();
    call.answer(ref);
    return call.text;
  }

  send(event, ...payload) {
    this.#handlers[event].forEach(handler => handler(...payload));
  }

  /** Ends the connection; calls under way fail as SignalR lets them. */
  break(error = new Error("the socket closed")) {
    this.state = "Disconnected";
    for (const { reject } of this.calls.splice(0)) {
      reject(error);
    }

    this.#onclose(error);
  }
}
