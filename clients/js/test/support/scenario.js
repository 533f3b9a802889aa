// The setup for scenarios with a real SignalR connection to the model server, on virtual time.

import { Presence, PresenceClient } from "../../dist/index.js";
import { ModelServer, useVirtualTime } from "./model-server.js";
import { Network } from "./network.js";

export function setUp(t, options) {
  const clock = useVirtualTime();
  t.after(() => clock.uninstall());
  t.mock.method(Math, "random", () => 0.5);
  t.mock.method(console, "warn", () => {});
  const server = new ModelServer(options);
  const wait = milliseconds => clock.tickAsync(milliseconds);

  /** Returns the result of a call that needs no retry. */
  const done = async call => (await Promise.all([call, wait(100)]))[0];

  /** Connects a user, who joins "room" and records its messages. The test can replace `getToken`. */
  async function join(name, getToken = () => server.issueToken(name), { isOwned = false, ...clientOptions } = {}) {
    const user = { getToken, network: new Network(server), messages: [] };
    user.hub = user.network.buildHub(signal => user.getToken(signal));
    const target = isOwned ? [user.network.serveUrl(), signal => user.getToken(signal)] : [user.hub];
    user.client = new PresenceClient(...target, clientOptions);
    user.client.start();
    user.room = new Presence(user.client, "room");
    user.room.on("chat", payload => user.messages.push(payload));
    await done(user.room.join());
    return user;
  }

  return { server, wait, done, join };
}

/** Returns an array that receives the first argument of each event. */
export function record(source, event) {
  const calls = [];
  source.addListener(event, first => calls.push(first));
  return calls;
}
