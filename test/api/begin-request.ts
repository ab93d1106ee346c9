import { once } from "node:events";
import { connect } from "node:net";

/** Sends a request except for its last bytes. The returned function sends these and waits for the status. */
export function beginRequest(
  node,
  [request = "", token = "", length = "", type = "application/json"]: readonly (string | undefined)[],
  body,
): () => Promise<number> {
  const socket = connect(Number(new URL(node.url).port), "127.0.0.1");
  const head = [`${request} HTTP/1.1`, "Host: a", `Authorization: Bearer ${token}`, `Content-Type: ${type}`, length];
  socket.write(`${head.join("\r\n")}\r\n\r\n`);
  socket.write(body.slice(0, 9));
  return async () => {
    socket.write(body.slice(9));
    const [answer] = await once(socket, "data");
    socket.destroy();
    return Number(String(answer).split(" ")[1]);
  };
}
