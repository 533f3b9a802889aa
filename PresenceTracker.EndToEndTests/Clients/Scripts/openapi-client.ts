// Calls the HTTP API with the types that OpenApiClientTests generates. Arguments: the server's URL and its API key.
import createClient from "openapi-fetch";
import type { paths } from "./generated/api.js";

declare const process: { argv: string[] };

function dataOf<T>(result: { data?: T; response: Response }): T {
  if (result.data === undefined) throw new Error(`${result.response.url} returned ${result.response.status}.`);
  return result.data;
}

const [baseUrl, apiKey] = process.argv.slice(2);
const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${apiKey}` } });
const topic = "room:1";
const query = { lease: "1h" };
const alice = { path: { topic, key: "alice" }, query };

await api.PUT("/api/topics/{topic}/presences/{key}", { params: alice, body: { device: "phone" } });
const others = [
  { topic, key: "bob" },
  { topic, key: "carol", meta: { level: 3 } },
];
const tracked: number = dataOf(await api.POST("/api/presences", { params: { query }, body: others })).tracked;
const list = dataOf(await api.GET("/api/topics/{topic}/presences", { params: { path: { topic }, query: { since: true, offset: 0, limit: 2 } } }));
const users: number = dataOf(await api.GET("/api/topics/{topic}/count", { params: { path: { topic } } })).keys;
const { ended } = dataOf(await api.PUT("/api/bans", { params: { query: { key: "alice", seconds: 600 } } }));
const { error } = await api.PUT("/api/topics/{topic}/presences/{key}", { params: alice });
const { status } = dataOf(await api.GET("/health/ready"));

const device = String(list.alice.metas[0].device);
console.log(`device ${device}, tracked ${tracked}, users ${users}, ended ${ended}, error ${error?.code}, ${status}`);
