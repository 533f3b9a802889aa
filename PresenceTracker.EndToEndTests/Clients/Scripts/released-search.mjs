// Prints a search of a released JavaScript client after each change. Arguments: the client's folder, and the hub's URL.
import { pathToFileURL } from "node:url";
import { HubConnectionBuilder, LogLevel } from "@microsoft/signalr";

const [folder, url] = process.argv.slice(2);
const { PresenceClient } = await import(pathToFileURL(`${folder}/index.js`));
const client = new PresenceClient(new HubConnectionBuilder().withUrl(url).configureLogging(LogLevel.None).build());
const page = client.watchPage("room", { search: "mar", limit: 4 });
page.onChange(() => console.log(`${page.users.map(user => user.metas[0].name).join(", ")} of ${page.total}${page.hasMore ? "+" : ""}`));
client.start();
