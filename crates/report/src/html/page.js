// Progressive enhancement: the report shows the same content without this script.
"use strict";

function button(label, action) {
  const element = document.createElement("button");
  element.type = "button";
  element.textContent = label;
  element.addEventListener("click", action);
  return element;
}

function selectText(element) {
  const range = document.createRange();
  range.selectNodeContents(element);
  getSelection().removeAllRanges();
  getSelection().addRange(range);
}

function addCopyButton(command) {
  const code = command.querySelector("code");
  const copy = button("Copy", async () => {
    try {
      await navigator.clipboard.writeText(code.textContent);
      copy.textContent = "Copied";
    } catch {
      selectText(code);
      copy.textContent = document.execCommand("copy") ? "Copied" : "Selected";
    }
    setTimeout(() => { copy.textContent = "Copy"; }, 1500);
  });
  copy.setAttribute("aria-label", "Copy the command: " + code.textContent.slice(0, 80));
  command.append(copy);
}

function addOpenAll(diagnoses) {
  if (diagnoses.length < 2) return;
  const tools = document.createElement("p");
  tools.className = "tools";
  for (const [label, open] of [["Open all", true], ["Close all", false]]) {
    tools.append(button(label, () => diagnoses.forEach((details) => { details.open = open; })));
  }
  diagnoses[0].before(tools);
}

function addFilter(table) {
  const rows = [...table.tBodies[0].rows];
  if (rows.length < 12) return;
  const input = document.createElement("input");
  input.type = "search";
  input.placeholder = "Filter " + table.dataset.filter;
  input.setAttribute("aria-label", input.placeholder);
  input.addEventListener("input", () => {
    const query = input.value.toLowerCase();
    rows.forEach((row) => { row.hidden = !row.textContent.toLowerCase().includes(query); });
  });
  const tools = document.createElement("p");
  tools.className = "tools";
  tools.append(input);
  table.before(tools);
}

// Adds the buttons and filters below `root`. The analyzer page also calls this for the HTML that it inserts.
function enhance(root) {
  root.querySelectorAll(".command").forEach(addCopyButton);
  root.querySelectorAll("table[data-filter]").forEach(addFilter);
  addOpenAll(root.querySelectorAll(".diagnosis"));
}
enhance(document);

function openTarget() {
  const target = document.getElementById(location.hash.slice(1));
  // The analyzer page inserts a report after the address has named an incident, and then :target does not apply.
  document.querySelectorAll(".write-up").forEach((section) => section.classList.toggle("selected", section === target));
  for (let details = target?.closest("details"); details; details = details.parentElement.closest("details")) details.open = true;
  target?.scrollIntoView({ block: target.matches("details, section") ? "start" : "center" });
}
addEventListener("hashchange", openTarget);
if (location.hash) openTarget();

let closed = [];
addEventListener("beforeprint", () => {
  closed = document.querySelectorAll("details:not([open])");
  closed.forEach((details) => { details.open = true; });
});
addEventListener("afterprint", () => closed.forEach((details) => { details.open = false; }));
