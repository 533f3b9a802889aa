// A user who has signed in, by supabase-js. Arguments: an application, and the token of the user.
import { createClient } from "@supabase/supabase-js";

const [server, token] = process.argv.slice(2);
const client = createClient(server, "anon", { accessToken: async () => token });
await client.realtime.setAuth();
const channel = client.channel("lobby");
let tracked;
channel.on("presence", { event: "sync" }, async () => {
  const keys = Object.keys(channel.presenceState());
  if (keys.length > 0) {
    console.log(`track: ${await tracked}, list: ${keys}`);
    process.exit();
  }
});
channel.subscribe(async status => {
  if (status === "SUBSCRIBED") {
    tracked = channel.track({});
    if (await tracked !== "ok") process.exit(1);
  }
});
