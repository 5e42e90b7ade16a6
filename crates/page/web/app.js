// The page's controller: takes input files, shows the report, and opens the log viewer.
// All HTML that is inserted comes from the engine, which has escaped it.

/** Pasted text with at most this many lines is explained as a message instead of being analyzed as a log. */
const MAX_MESSAGE_LINES = 3;

const fragment = () => new URLSearchParams(location.hash.slice(1));
const isViewerUrl = () => fragment().has("log");
const initialTitle = document.title;
let inputFiles = new InputFiles(), engine, viewer, reports = [], isExample = false;
/** The inputs of the report that was shown before the running analysis began, as `[inputFiles, isExample]`, or null. */
let earlierInputs = null;
/** A promise while the `history.back()` of `closeViewer` is in progress, otherwise null. */
let pendingBack = null;

const cluster = () => Math.max(byId("cluster").selectedIndex, 0);
const megabytes = (bytes) => `${(bytes / 1e6).toFixed(1)} MB`;

function linkTo(position) {
  const parameters = Object.entries({ ...position, cluster: cluster() }).filter(([, value]) => value);
  return `#${isExample ? "example&" : ""}log&${new URLSearchParams(parameters)}`;
}

function showError(text) {
  byId("trouble").textContent = text;
  if (!text) return;
  hideViewer();
  scrollTo(0, 0);
}

/** Shows one of the screens `start`, `busy` and `report`. */
function showScreen(screen) {
  for (const id of ["start", "busy", "report"]) byId(id).hidden = id !== screen;
  byId("actions").hidden = byId("inputs").hidden = screen !== "report";
  byId("explained").hidden = true;
  hideViewer();
  showError("");
}

function reset() {
  engine?.stop();
  hideViewer();
  pendingBack = earlierInputs = null;
  byId("pasted").value = "";
  [inputFiles, engine, viewer, reports, isExample, document.title] = [new InputFiles(), null, null, [], false, initialTitle];
  for (const id of ["report", "panes", "meant", "answer", "explanation", "input-list"]) byId(id).replaceChildren();
  history.replaceState(null, "", "#");
  byId("awaited").hidden = true;
  showScreen("start");
  byId("choose-files").focus();
}

/** Adds groups of `[path, Blob]` pairs to the input files, and analyzes all input files. They replace the example. */
async function addInputs(groups) {
  if (!groups.flat().length) return showError("No files were found. Select the error logs of your nodes.");
  if (isExample) reset();
  const note = inputFiles.paths.length ? "The new logs are analyzed together with the earlier ones." : "";
  await analyze(inputFiles.with(groups), { note });
}

function removeInput(path) {
  const rest = inputFiles.without(path);
  return rest.paths.length ? analyze(rest, { areExample: isExample }) : reset();
}

/** Ends the running analysis, and returns to the report that was shown before it, if there was one. */
async function returnToEarlierInputs() {
  if (!earlierInputs) return reset();
  const [inputs, areExample] = earlierInputs;
  earlierInputs = null;
  await analyze(inputs, { areExample, note: "The analysis did not finish, so these are the earlier inputs." });
}

function showInputs(note) {
  byId("inputs-label").textContent = isExample ? "Example" : "Inputs";
  byId("inputs-note").textContent = isExample ? "These logs are from a test cluster. Your own will replace them." : note;
  byId("input-list").replaceChildren(...inputFiles.paths.map((path) => {
    const name = path.replace(/[\p{Cc}\p{Cf}]/gu, "\ufffd");
    return element("li", {}, name, element("button", { type: "button", ariaLabel: `Remove ${name}`, onclick: () => removeInput(path) }, "×"));
  }));
}

/** Analyzes `inputs`, which replace the input files, and shows the report. `note` follows the list of the inputs. */
async function analyze(inputs, { areExample = false, note = "" }) {
  if (reports.length) earlierInputs = [inputFiles, isExample];
  engine?.stop();
  [inputFiles, engine, viewer, reports, isExample] = [inputs, new Engine(inputs.files, progressReporter(inputs.files)), null, [], areExample];
  showScreen("busy");
  byId("stop").focus();
  try {
    const today = new Date().toISOString().slice(0, 10);
    reports = await engine.request("judge", { paths: inputFiles.paths, today });
  } catch (error) {
    await returnToEarlierInputs();
    throw error;
  }
  earlierInputs = null;
  showInputs(note);
  byId("cluster").replaceChildren(...reports.map(({ name }, index) => new Option(`Cluster ${index + 1} of ${reports.length}: ${name}`)));
  byId("cluster").hidden = reports.length < 2;
  showReport();
  await route();
  openTarget();
}

/** Returns a callback that updates the progress bar when the engine has read a file up to offset `end`. */
function progressReporter(files) {
  const offsets = new Map(), totalBytes = [...files.values()].reduce((sum, blob) => sum + blob.size, 0);
  let read = 0;
  const update = ({ path, end }) => {
    read += end - (offsets.get(path) ?? 0);
    offsets.set(path, end);
    byId("bar").value = read / (totalBytes || 1);
    byId("read").textContent = `${megabytes(read)} of ${megabytes(totalBytes)}`;
  };
  update({ path: "", end: 0 });
  return update;
}

function showReport() {
  const report = reports[cluster()], root = byId("report");
  root.innerHTML = report.html;
  document.title = report.title;
  enhance(root);
  hideViewer();
  viewer = new Viewer(engine, cluster(), report);
  byId("walk").hidden = !report.logs.length;
  const inputs = new Set(report.logs.flatMap((log) => log.inputs));
  for (const item of root.querySelectorAll("[data-line], [data-at]")) {
    const { input } = positionOf(item);
    if (input ? !inputs.has(input) : !inputs.size) continue;
    item.classList.add("opens");
    // Only evidence lines get a tab stop; their context lines do not.
    const focusTarget = item.matches("li") ? item.querySelector(".proof > code, .cited code") : item;
    if (focusTarget) Object.assign(focusTarget, { tabIndex: 0, role: "link" });
  }
  root.querySelector(".legend")?.append(element("li", { className: "tip" }, "Click a bar, a time or an evidence line to open the logs at that point."));
  showScreen("report");
  showError(report.problems.join("\n"));
  Object.assign(root.querySelector("h1"), { tabIndex: -1 }).focus();
  scrollTo(0, 0);
}

function positionOf(target) {
  return Object.fromEntries(["node", "input", "line", "at"].map((key) => [key, target.closest(`[data-${key}]`)?.dataset[key]]));
}

/** Returns the timestamp under the pointer. The time axis is a list of segments `[from, to, left, right]`. */
function timestampAt(timeline, { clientX, clientY }) {
  const { x } = new DOMPoint(clientX, clientY).matrixTransform(timeline.getScreenCTM().inverse());
  const segments = JSON.parse(timeline.dataset.axis);
  const [from, to, left, right] = segments.find(([, , , right]) => x <= right) ?? segments.at(-1);
  return Math.round(from + (to - from) * Math.max(0, Math.min(1, (x - left) / (right - left))));
}

function openViewerFromEvent(event) {
  const target = event.target.closest(".opens, a, .picture");
  if (!target?.matches(".opens, .picture") || !getSelection().isCollapsed) return;
  event.preventDefault();
  openViewer(target.matches(".picture") ? { at: timestampAt(target, event) } : positionOf(target));
}

async function openViewer(position) {
  // `history.back()` is asynchronous. If it finished after the new entry was pushed, it would close the viewer again.
  if (pendingBack) await pendingBack;
  // The viewer has at most one history entry, even after a double click, so that Back always returns to the report.
  if (isViewerUrl()) history.replaceState(history.state, "", linkTo(position));
  else history.pushState("walk", "", linkTo(position));
  await route();
}

/** Closes the dialog without changing the URL, and keeps pending requests from opening it again. */
function hideViewer() {
  viewer?.cancelPending();
  byId("viewer").close();
}

function closeViewer() {
  hideViewer();
  if (history.state !== "walk") return history.replaceState(null, "", "#");
  pendingBack = new Promise((resolve) => addEventListener("popstate", () => resolve(pendingBack = null), { once: true }));
  history.back();
}

/** Shows the view that the URL selects. All state is in the fragment, which browsers never send to a server. */
async function route() {
  const parameters = fragment();
  if (parameters.has("explain")) {
    reset();
    return handleText(byId("pasted").value = parameters.get("explain"));
  }
  if (parameters.has("example") && !inputFiles.paths.length) return analyzeExample();
  byId("awaited").hidden = !/^#(log|incident-|diagnosis-)/.test(location.hash);
  if (!viewer || !isViewerUrl()) return hideViewer();
  const requestedCluster = Number(parameters.get("cluster"));
  if (requestedCluster !== cluster() && requestedCluster in reports) {
    byId("cluster").selectedIndex = requestedCluster;
    showReport();
  }
  await viewer.open(Object.fromEntries(parameters));
}

async function analyzeExample() {
  const logs = Object.entries(await gunzipped("example-logs").json());
  await analyze(new InputFiles().with(logs.map(([name, text]) => [[name, new Blob([text])]])), { areExample: true });
}

async function handleText(text) {
  if (!text.trim()) return showError("The text is empty. Paste a message or part of a log.");
  if (text.trim().split("\n", MAX_MESSAGE_LINES + 1).length > MAX_MESSAGE_LINES) return addInputs([[["pasted.log", new Blob([text])]]]);
  engine ??= new Engine(new Map());
  const explanation = await engine.request("explain", { text: text.slice(0, 1 << 20) });
  if (reports.length) {
    if (byId("viewer").open) closeViewer();
    showExplanation(byId("explanation"), explanation);
    byId("explained").hidden = false;
    return byId("explained").focus();
  }
  showError("");
  byId("pasted").value = text;
  showExplanation(byId("answer"), explanation);
  byId("answer").focus({ preventScroll: true });
  byId("paste").scrollIntoView();
}

function showExplanation(root, html) {
  root.innerHTML = html;
  enhance(root);
}

async function download(extension) {
  const redact = byId("redact").checked, name = `galera-report${redact ? "-redacted" : ""}.${extension}`;
  byId("writing").textContent = "Writing…";
  try {
    const text = await engine.request("report", { cluster: cluster(), name, redact });
    const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
    element("a", { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  } finally {
    [byId("writing").textContent, byId("download").open] = ["", false];
  }
}

/** Handles a drop or paste event. */
async function handleTransfer(event, transfer) {
  const hasFiles = transfer.types.includes("Files");
  if (!hasFiles && event.target.matches?.("textarea, input")) return;
  event.preventDefault();
  await (hasFiles ? addInputs(await droppedFiles(transfer)) : handleText(transfer.getData("text")));
}

function closeExplanation() {
  byId("meaning").hidden = true;
  viewer.leader?.list.focus();
}

for (const kind of ["files", "folder"]) {
  byId(`choose-${kind}`).onclick = () => byId(kind).click();
  byId(kind).onchange = ({ target }) => { addInputs(chosenFiles(target)); target.value = ""; };
}
for (const button of document.querySelectorAll("[data-ending]")) button.onclick = () => download(button.dataset.ending);
byId("add").onclick = () => byId("files").click();
byId("try").onclick = analyzeExample;
byId("stop").onclick = returnToEarlierInputs;
byId("anew").onclick = reset;
byId("dismiss").onclick = () => { byId("explained").hidden = true; };
byId("take").onclick = () => handleText(byId("pasted").value);
byId("pasted").onkeydown = (event) => { if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) byId("take").click(); };
byId("cluster").onchange = showReport;
byId("walk").onclick = () => openViewer({});
byId("report").onclick = openViewerFromEvent;
byId("report").onkeydown = (event) => { if (event.key === "Enter") openViewerFromEvent(event); };
byId("back").onclick = closeViewer;
byId("unexplain").onclick = closeExplanation;

addEventListener("keydown", (event) => {
  if (event.key !== "Escape") return;
  byId("download").open = false;
  if (!byId("viewer").open) return;
  event.preventDefault();
  (byId("meaning").hidden ? closeViewer : closeExplanation)();
});
addEventListener("click", ({ target }) => { if (!target.closest("#download")) byId("download").open = false; });
// Prevent report text that is dragged by accident from being dropped as a log.
addEventListener("dragstart", (event) => event.preventDefault());
for (const name of ["dragover", "dragleave", "drop"]) addEventListener(name, () => document.body.classList.toggle("dragging", name === "dragover"));
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => handleTransfer(event, event.dataTransfer));
addEventListener("paste", (event) => handleTransfer(event, event.clipboardData));
addEventListener("hashchange", route);
addEventListener("unhandledrejection", (event) => {
  showError(event.reason.message);
  // A plain Error is a message for the user. Any other type is a bug in this script, so it also goes to the console.
  if (event.reason.name === "Error") event.preventDefault();
});
compiledEngine.catch(({ message }) => showError(`This browser cannot run the analyzer (${message}). Use a browser from 2024 or later with WebAssembly enabled.`));
route();
