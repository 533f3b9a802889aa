// A program that has installed the package, without React. It checks what the types accept and reject.

import { HubConnectionBuilder } from "@microsoft/signalr";
import {
  Presence, PresenceClient, RefusedError, withConnectTimeout, type AnyMeta, type Diff, type Entries, type Entry, type FriendsList, type ListedMeta,
} from "presence-tracker-client";

interface Meta {
  status: string;
}

const client = new PresenceClient(new HubConnectionBuilder().withUrl("http://127.0.0.1:5000/hubs/presence", withConnectTimeout()).build());
const room = new Presence<Meta>(client, "room:1");
room.onJoin((key, current, joined) => console.log(key.length, current?.metas.length ?? 0, joined.metas[0]?.status.length));
room.onLeave((key, current, left) => console.log(key.length, current.metas.length, left.metas[0]?.phx_ref.length));
room.onUpdate((key, previous, meta) => console.log(key.length, previous.status.length, meta.phx_ref_prev?.length));
room.onSync(() => console.log(room.list().length));
room.onError((error: Error) => console.error(error instanceof RefusedError));
const friends: FriendsList = client.friends;
friends.onChange((key, isOnline) => console.log(key.length, isOnline, friends.online.size));
client.onConnected(() => client.connectNow());
client.onDisconnected(error => console.error(error?.message));

const state: Entries<Meta> = room.state;
const names: string[] = room.list((key, entry: Entry<Meta>) => `${key} ${entry.metas.length}`);
const diff: Diff<Meta> = { joins: state, leaves: {} };
const untyped: Entry<AnyMeta>[] = new Presence(client, "room:2").list();
const meta: ListedMeta<Meta> = { status: "online", phx_ref: "1" };

export const use = async (): Promise<string> => {
  client.start();
  const ref: string = await room.join("alice", meta);
  await room.update({ status: "away" });
  await room.update(current => ({ ...current, status: "busy" }));
  await room.leave();
  await client.stop();
  return ref;
};

const chat = new Presence<Meta, { chat: { text: string } }>(new PresenceClient("/hubs/presence", async () => "token"), "room:3");
chat.addMessageListener("chat", ({ text }) => console.log(text.length))();
chat.addListener("update", (key, previous) => console.log(key.length, previous.status.length))();

export const viewResults = (): [string | undefined, string | undefined, number | undefined] => [
  client.watchKeys<Meta>("online", ["bob"]).users.get("bob")?.metas[0]?.status,
  client.watchPage<Meta>("room:1", { limit: 50 }).users[0]?.key,
  client.watchCounts(["room:1"]).counts.get("room:1")?.keys,
];

// @ts-expect-error A page needs a limit.
export const pageWithoutLimit = () => client.watchPage("room:1", { offset: 0 });

// @ts-expect-error A payload has the type of its message name.
export const wrongPayload = () => chat.send("chat", { text: 1 });

// @ts-expect-error A meta has the type that the presence was given.
export const wrongMeta = () => room.update({ state: "away" });

// @ts-expect-error Internal members are not in the types.
export const internals = () => client.reconciler;

console.log(JSON.stringify({ topic: room.topic, names, diff, untyped }));
