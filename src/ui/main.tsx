// oxlint-disable-next-line import/no-unassigned-import -- sends the first request while the other modules load
import "./state/first-poll.ts";
import { render } from "preact";
import { App, pageTitle, redirectToPermittedPage } from "./app.tsx";
import { startKeyboard } from "./keyboard.tsx";
import { startRouter } from "./router.ts";
import { showStatusInBrowserTab } from "./state/cluster-status.ts";
import { escapeInvisibleCharacters } from "./text/invisible-characters.ts";

escapeInvisibleCharacters();
startRouter();
redirectToPermittedPage();
startKeyboard();
showStatusInBrowserTab(pageTitle);
render(<App />, document.body);
