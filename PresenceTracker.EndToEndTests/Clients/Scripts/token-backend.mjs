// A backend that issues user tokens, and publishes its keys by OpenID Connect discovery. Prints its URL.
// GET /token?user=ID&seconds=N returns a token. POST /rotate starts to sign with a new key, and POST /outage stops serving the keys.
import { generateKeyPairSync, sign } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";

const keys = [];
const rotate = () => keys.unshift({ kid: `key-${keys.length}`, ...generateKeyPairSync("ec", { namedCurve: "P-256" }) });
const encode = json => Buffer.from(JSON.stringify(json)).toString("base64url");
let isDown = false;
rotate();

function tokenOf({ user, seconds }) {
  const exp = Math.ceil(Date.now() / 1000) + Number(seconds);
  const claims = { iss: issuer, aud: "presence", sub: user, exp, presence: { join: ["realtime:room", "realtime:own-{sub}"] } };
  const signed = `${encode({ alg: "ES256", kid: keys[0].kid })}.${encode(claims)}`;
  return `${signed}.${sign("sha256", Buffer.from(signed), { key: keys[0].privateKey, dsaEncoding: "ieee-p1363" }).toString("base64url")}`;
}

const server = createServer(({ url }, response) => {
  const { pathname, searchParams } = new URL(url, issuer);
  response.setHeader("Access-Control-Allow-Origin", "*");
  if (pathname === "/token") return response.end(tokenOf(Object.fromEntries(searchParams)));
  if (pathname === "/rotate") return response.end(`${rotate()}`);
  if (pathname === "/outage") return response.end(`${(isDown = true)}`);
  if (isDown) return response.writeHead(503).end();
  const published = keys.map(({ kid, publicKey }) => ({ kid, ...publicKey.export({ format: "jwk" }) }));
  response.end(JSON.stringify(pathname === "/keys" ? { keys: published } : { issuer, jwks_uri: `${issuer}/keys` }));
}).listen(0, "127.0.0.1");
await once(server, "listening");
const issuer = `http://127.0.0.1:${server.address().port}`;
console.log(`issuer ${issuer}`);
