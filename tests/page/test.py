"""Tests the page in Chromium and Firefox. In Chromium, a test also fails on any network request or script error."""

import functools
import gzip
import http.server
import itertools
import json
import lzma
import random
import re
import shutil
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path
from urllib.parse import quote

from driver import DESKTOP, PAGE, PHONE, PROGRAM, ROOT, SAMPLES, THREE_LOGS, Tab, chromium, expect, firefox

DECISIVE_TEXT = "unable to get local issuer certificate"
UNSAFE = "[ERROR] WSREP: It may not be safe to bootstrap the cluster from this node."
NODE1 = THREE_LOGS[0].read_bytes()


def zstd(data):
    return subprocess.run(["zstd"], input=data, capture_output=True, check=True).stdout


def filler(count):
    return b"".join(b"2026-11-24  9:%02d:%02d 0 [Note] filler %d.\n" % (n // 6000, n // 100 % 60, n) for n in range(count))


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(chromium())

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def tab(self, *arguments, **options):
        tab = Tab(self.browser, *arguments, **options)
        self.addCleanup(self.close, tab)
        return tab

    def close(self, tab):
        tab.context.close()
        # A blob: URL is not a network request; it is the worker's script in memory.
        self.assertEqual([url.split("#")[0] for url in tab.requests if not url.startswith("blob:")], [tab.address])
        self.assertEqual(tab.errors, [])

    def write(self, name, data):
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return path

    def assert_matches_cli(self, tab, paths, extension="json", redact=False):
        """Asserts that the downloaded report equals that of `galera-rca report`, and returns it."""
        out = self.directory / f"expected.{extension}"
        out.unlink(missing_ok=True)
        arguments = ["report", f"--redact={'on' if redact else 'off'}", "-o", out, *(path.name for path in paths)]
        subprocess.run([PROGRAM, *arguments], cwd=paths[0].parent, env={"HOME": self.directory}, capture_output=True)
        downloaded = tab.download(extension, redact)
        for pair in itertools.zip_longest(downloaded.split(b"\n"), out.read_bytes().split(b"\n")):
            self.assertEqual(*pair)
        return downloaded

    def test_three_logs_give_the_same_reports_as_the_cli(self):
        tab = self.tab()
        tab.analyze(*THREE_LOGS)
        expect(tab("#diagnosis-1 .field-rule")).to_contain_text("tls-peer-certificate-untrusted")
        expect(tab(".first .field-cause")).to_contain_text("node3")
        expect(tab(".first .field-check button").first).to_have_text("Copy")
        for extension in ["html", "md", "json"]:
            self.assertNotIn(b"prod_galera", self.assert_matches_cli(tab, THREE_LOGS, extension, redact=True))

    def test_every_sample_gives_the_same_json_as_the_cli(self):
        tab, samples = self.tab(), sorted({log.parent for log in SAMPLES.rglob("*.log")})
        self.assertGreater(len(samples), 20)
        for sample in samples:
            with self.subTest(sample.name):
                tab.analyze(sample)
                self.assert_matches_cli(tab, [sample])

    def test_archives_with_state_and_option_files(self):
        for number, log in enumerate(THREE_LOGS):
            state = b"# GALERA saved state\nversion: 2.1\nuuid: ce7b9535-e7da-11f1-a359-aace47ddf325\nseqno: %d\n" % number
            self.write(f"all/{log.stem}/var/log/mysql/error.log", log.read_bytes())
            self.write(f"all/{log.stem}/var/lib/mysql/grastate.dat", state)
        self.write("all/node3/etc/mysql/my.cnf", (ROOT / "tests/check/node3.cnf").read_bytes())
        formats = ["tar", "gztar", "xztar", "zip"]
        archives = [Path(shutil.make_archive(self.directory / "support", archive_format, self.directory, "all")) for archive_format in formats]
        tab = self.tab()
        for path in [*archives, self.write("support.tar.zst", zstd(archives[0].read_bytes())), self.directory / "all"]:
            with self.subTest(path.name):
                tab.analyze(path)
                inputs = json.loads(self.assert_matches_cli(tab, [path]))["inputs"]
                self.assertEqual({Path(entry["name"]).name for entry in inputs}, {"error.log", "grastate.dat", "my.cnf"})
                tab("#walk").click()
                expect(tab.selected()).to_contain_text(DECISIVE_TEXT)
                tab.press("Escape")
                tab.wait_for_report()
        self.assert_matches_cli(tab, [path], redact=True)

    def test_multipart_truncated_and_corrupt_compressed_logs(self):
        tab, skippable = self.tab(), b"\x50\x2a\x4d\x18\x01\0\0\0x"
        for compress in [gzip.compress, lzma.compress, lambda data: skippable + zstd(data)]:
            parts = self.write("parts.log", compress(NODE1[:5000]) + compress(b"") + compress(NODE1[5000:]))
            tab.analyze(parts)
            self.assert_matches_cli(tab, [parts])
            # Truncating xz loses the whole last chunk, so the data must span several chunks.
            compressed = compress(NODE1 + random.Random(1).randbytes(150_000).hex("\n", 50).encode())
            for data, expected in [(compressed[:-200], "is truncated"), (compressed[:-2] + b"??", "is corrupt")]:
                tab.analyze(self.write("node1.log", data))
                expect(tab("#trouble")).to_contain_text(expected)
                expect(tab("#report")).to_contain_text(DECISIVE_TEXT)

    def test_non_log_files_are_reported_and_verdict_is_unknown(self):
        tab = self.tab()
        tab.analyze(self.write("empty.log", b""), self.write("shot.png", b"\x89PNG\0"), self.write("-", b"hello\n"))
        for expected in ["is empty", "is an image", "does not look like a database log"]:
            expect(tab("#trouble")).to_contain_text(expected)
        expect(tab(".verdict")).to_have_text("UNKNOWN")

    def test_logs_with_the_same_name_can_be_added_separately(self):
        tab = self.tab()
        for count, log in enumerate(THREE_LOGS, 1):
            tab("#files").set_input_files(self.write(f"{count}/error.log", log.read_bytes()))
            expect(tab("#logs + table tbody tr")).to_have_count(count)
        expect(tab(".first .field-cause")).to_contain_text("node3")

    def test_served_page_makes_no_requests_and_csp_blocks_fetch(self):
        requested = []

        class Handler(http.server.SimpleHTTPRequestHandler):
            def log_message(self, *_):
                requested.append(self.path)

        handler = functools.partial(Handler, directory=PAGE.parent)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        tab = self.tab(address=f"http://127.0.0.1:{server.server_port}/{PAGE.name}")
        tab.analyze(THREE_LOGS[0].parent)
        self.assertEqual(tab.errors, [])
        for scope in [tab.page, tab.page.workers[-1]]:
            self.assertEqual(scope.evaluate("(url) => fetch(url).then(() => 'sent', () => 'refused')", tab.address), "refused")
        self.assertEqual(requested, [f"/{PAGE.name}"])
        tab.context.close()
        tab.errors = [error for error in tab.errors if "Content Security Policy" not in error]

    def test_evidence_and_timeline_clicks_open_the_log_viewer(self):
        tab = self.tab("#example")
        tab("#report .proof mark").first.click()
        expect(tab.selected().locator("mark")).to_contain_text(DECISIVE_TEXT)
        tab.selected().click()
        expect(tab("#meant .source").first).to_contain_text("tls-peer-certificate-untrusted")
        tab.go_back_to_report()
        bar = tab(".lane[data-node=node2] .synced").first
        bar.click()
        expect(tab(".leads h3")).to_have_text("node2")
        tab.selected()
        self.assertIn(tab("#moment").text_content(), bar.text_content())
        tab("#back").click()
        tab.wait_for_report()
        tick = tab(".axis text:not(.day)").nth(1)
        clock = tick.text_content()
        before = tab("#moment").text_content()
        tick.click()
        expect(tab("#moment")).not_to_have_text(before)
        self.assertEqual(tab("#moment").text_content()[11:15], clock[:4])

    def test_pending_url_update_does_not_undo_back(self):
        tab = self.tab("#example")
        # Run the debounced update at the worst time: after Back has changed the URL, and before `hashchange`.
        tab.page.evaluate("""() => {
            const original = setTimeout;
            window.setTimeout = (run, delay) => delay === 300 ? addEventListener("popstate", run) : original(run, delay);
        }""")
        tab("#walk").click()
        tab.selected()
        tab.go_back_to_report()

    def test_late_engine_reply_does_not_reopen_the_viewer(self):
        tab = self.tab("#example")
        tab("#walk").wait_for()
        tab.page.evaluate("""() => {
            const request = engine.request.bind(engine), held = new Promise((resolve) => { window.release = resolve; });
            engine.request = (name, details) => held.then(() => request(name, details));
            window.navigated = new Promise((resolve) => addEventListener("hashchange", () => resolve()));
            // Two calls, as in a double click, must add only one history entry.
            window.opened = Promise.all([openViewer({}), openViewer({})]);
        }""")
        tab.go_back_to_report()
        tab.page.evaluate("navigated.then(release).then(() => opened)")
        expect(tab("#viewer")).to_be_hidden()

    def test_viewer_can_be_reopened_while_back_is_in_progress(self):
        tab = self.tab("#example")
        tab("#walk").click()
        tab.selected()
        tab.page.evaluate("""async () => {
            const navigated = new Promise((resolve) => addEventListener("hashchange", resolve));
            closeViewer();
            await Promise.all([openViewer({ node: "node2", at: viewer.at }), navigated]);
        }""")
        expect(tab("#viewer[open] .leads h3")).to_have_text("node2")
        tab.go_back_to_report()

    def test_clock_skew_is_corrected_and_filters_apply(self):
        ahead = self.write("node2.log", THREE_LOGS[1].read_bytes().replace(b"-24  7:", b"-24  9:"))
        tab = self.tab()
        tab.analyze(THREE_LOGS[0], ahead, THREE_LOGS[2])
        tab("#walk").click()
        tab.selected()
        timestamp = tab("#moment").text_content()
        expect(tab(".pane .problem:not(:empty)").first).to_have_text("clock corrected")
        for node in ["node1", "node2"]:
            expect(tab(f"[aria-label='Log of {node}'] .same").first).to_be_in_viewport()
        tab("#named").check()
        for kind in ["-", "."]:
            expect(tab(f".lines abbr[title*='{kind}']").first).to_have_text(re.compile(r"node\d"))
        tab("#shown input").last.uncheck()
        expect(tab(".pane:visible")).to_have_count(2)
        tab("#limit").check()
        for limit in ["#since", "#until"]:
            tab(limit).fill(timestamp.replace(" ", "T"))
        expect(tab(".pane:visible [role=option]:not(.same)")).to_have_count(0)
        expect(tab.selected()).to_contain_text(DECISIVE_TEXT)

    def test_keyboard_navigation_in_long_logs_of_any_format(self):
        text = NODE1 + filler(20_000)
        wrapped = b"".join(b"Nov 24 07:48:00 node1 mariadbd[7]: " + line for line in text.splitlines(True))
        tab = self.tab()
        for data in [text, gzip.compress(text), wrapped, NODE1 + b"x" * (2 << 20) + b"\n" + filler(20_000)]:
            tab.analyze(self.write("node1.log", data))
            tab("#report .proof code:has(mark)").first.press("Enter")
            expect(tab.selected()).to_contain_text(DECISIVE_TEXT)
            tab.press("End")
            for page in range(13):
                expect(tab.selected()).to_contain_text(f"filler {19_999 - 15 * page}.")
                tab.press("PageUp")
            tab.press("n")
            expect(tab("#which")).to_contain_text("Evidence 2 of")
            tab.press("Enter")
            expect(tab("#meaning")).to_be_visible()
            tab.press("Escape", "Escape")
            tab.wait_for_report()
            expect(tab("#report code:focus")).to_be_visible()

    def test_large_file_is_read_completely_with_and_without_jspi(self):
        log = self.write("node1.log", filler(300_000) + NODE1)
        older = self.write("older.html", PAGE.read_bytes().replace(b'"Suspending" in WebAssembly', b"false"))
        for page, can_suspend in (PAGE, True), (older, False):
            tab = self.tab(address=page.as_uri())
            tab.analyze(log)
            self.assertEqual(tab.page.workers[-1].evaluate("CAN_SUSPEND"), can_suspend)
            self.assert_matches_cli(tab, [log])
            tab("#report .proof code:has(mark)").first.press("Enter")
            expect(tab.selected()).to_contain_text(DECISIVE_TEXT)

    def test_file_truncated_during_reading_is_reported(self):
        log = self.write("node1.log", NODE1 * 6000)
        tab = self.tab()
        tab.page.expose_function("cut", lambda: log.write_bytes(b"") and None)
        tab.page.evaluate("void new MutationObserver(() => byId('bar').value > 0.04 && cut()).observe(byId('bar'), { attributes: true })")
        tab.drop(log)
        expect(tab("#trouble")).to_contain_text("cannot be read")

    def test_links_wait_for_their_logs(self):
        tab = self.tab("#incident-1")
        expect(tab("#awaited")).to_be_visible()
        tab.analyze(*THREE_LOGS)
        expect(tab("#incident-1")).to_be_in_viewport()
        tab = self.tab("#log&input=node2.log&line=40")
        tab.analyze(*THREE_LOGS)
        expect(tab(".leads .where")).to_have_text("node2.log:40")
        tab.page.evaluate("location.hash = 'log&input=other.log&line=1'")
        expect(tab("#trouble")).to_contain_text("other.log:1 was not found")

    def test_selected_incident_shows_its_write_up_beside_the_one_chart(self):
        tab = self.tab()
        tab.analyze(*sorted((ROOT / "tests/incidents/random/chaos").glob("*.log.zst")))
        expect(tab("#incident-10")).to_be_hidden()
        tab("#report a[href='#incident-10']").first.click()
        expect(tab("#incident-10")).to_be_visible()
        expect(tab("#incident-10")).to_contain_text("node2 was bootstrapped while node1 and node3 were Primary")
        expect(tab("#report svg.picture")).to_have_count(1)
        expect(tab("#incident-9")).to_be_hidden()

    def test_message_is_explained_and_pasted_log_is_analyzed(self):
        tab = self.tab(f"#explain={quote(UNSAFE)}")
        expect(tab("#answer .source code").first).to_contain_text("bootstrap")
        tab("#pasted").fill(NODE1.decode())
        tab("#take").click()
        expect(tab("#diagnosis-1")).to_contain_text(DECISIVE_TEXT)

    def test_short_paste_is_explained_beside_an_unchanged_report(self):
        tab = self.tab()
        tab.analyze(SAMPLES / "healthy/ctl-rolling-restart")
        report = tab("#report").inner_html()
        tab.paste(UNSAFE)
        expect(tab("#explained .source code").first).to_contain_text("bootstrap")
        expect(tab("#input-list li")).to_have_count(1)
        self.assertEqual(tab("#report").inner_html(), report)
        tab("#dismiss").click()
        expect(tab("#explained")).to_be_hidden()

    def test_clear_empties_the_box(self):
        tab = self.tab()
        tab("#pasted").fill(NODE1.decode())
        tab("#take").click()
        tab("#anew").click()
        expect(tab("#pasted")).to_have_value("")

    def test_inputs_are_listed_and_can_be_removed(self):
        tab = self.tab("#example")
        expect(tab("#inputs-label")).to_have_text("Example")
        tab.drop(*THREE_LOGS[:2])
        expect(tab("#inputs-label")).to_have_text("Inputs")
        tab.drop(THREE_LOGS[2])
        expect(tab("#input-list li")).to_have_text([f"{log.name}×" for log in THREE_LOGS])
        expect(tab("#inputs-note")).to_contain_text("together with the earlier ones")
        tab("[aria-label='Remove node1.log']").click()
        expect(tab("#input-list li")).to_have_count(2)
        self.assert_matches_cli(tab, THREE_LOGS[1:])

    def test_stop_keeps_the_earlier_inputs(self):
        tab = self.tab()
        tab.analyze(*THREE_LOGS)
        tab.drop(self.write("node4.log.zst", zstd(NODE1 * 500) * 3000))
        tab("#stop").click()
        expect(tab("#inputs-note")).to_contain_text("earlier inputs")
        self.assert_matches_cli(tab, THREE_LOGS)

    def test_commands_are_shown_whole_and_none_prints_a_part_of_the_page(self):
        tab = self.tab(viewport={"width": 375, "height": 667})
        is_cut = "box => box.scrollHeight > box.clientHeight + 1 || box.scrollWidth > box.clientWidth + 1"
        for sample in sorted({log.parent for log in SAMPLES.rglob("*.log")}):
            with self.subTest(sample.name):
                tab.analyze(sample)
                self.assertEqual(tab(".command").evaluate_all(f"boxes => boxes.filter({is_cut}).map(box => box.textContent)"), [])
                self.assertNotRegex(tab(".first").inner_text(), r"galera-rca (runbook|incidents|timeline|report)")
                self.assertNotIn("--full", tab("#report").text_content())
                for target in tab(".first a").evaluate_all("links => links.map(link => link.hash)"):
                    expect(tab(target)).to_have_count(1)

    def test_quoted_line_of_the_cause_opens_the_logs(self):
        tab = self.tab()
        tab.analyze(SAMPLES / "opt-unknown-key")
        quotation = tab(".first .field-cause code.opens").first
        line = int(quotation.get_attribute("data-line"))
        text = (SAMPLES / quotation.get_attribute("data-input")).read_text().splitlines()[line - 1]
        quotation.click()
        expect(tab.selected()).to_contain_text(text[-30:])

    def test_lists_of_incidents_keep_their_columns(self):
        edges = "rows => rows.map(row => [...row.cells].map(cell => cell.getBoundingClientRect()).map(box => [box.left, box.right]))"
        for viewport in [DESKTOP, {"width": 375, "height": 667}]:
            tab = self.tab(viewport=viewport)
            tab.analyze(*sorted((ROOT / "tests/incidents/random/chaos").glob("*.log.zst")))
            for table in [".field-latest table", "main table[data-filter=incidents]"]:
                rows = tab(f"{table} tr").evaluate_all(edges)
                self.assertGreater(len(rows), 5)
                self.assertEqual(rows, rows[:1] * len(rows))
                self.assertLessEqual(max(right for _, right in rows[0]), viewport["width"])

    def test_stop_terminates_the_worker(self):
        tab = self.tab()
        tab.page.evaluate("compiledEngine.then(() => null)")
        # The file decompresses to dozens of gigabytes.
        with tab.page.expect_worker() as worker:
            tab.drop(self.write("node1.log.zst", zstd(NODE1 * 500) * 3000))
        expect(tab("#read")).to_have_text(re.compile(r"^(?!0\.0).* MB of "))
        with worker.value.expect_event("close"):
            tab("#stop").click()
        tab.analyze(*THREE_LOGS)

    def test_log_text_and_file_names_are_escaped(self):
        markup = "<img src=x>\"'\x1b[2J\u202e"
        text = NODE1.decode().replace(DECISIVE_TEXT, f"{DECISIVE_TEXT} </code>{markup}").replace("node2", "<img>")
        tab = self.tab()
        tab.analyze(self.write(f"{markup}.log", text.encode()), self.write(f"{markup}.err", b""))
        tab("#walk").click()
        tab("#named").check()
        tab.selected().click()
        expect(tab("#meant")).to_contain_text("<img src=x>")
        expect(tab("img")).to_have_count(0)
        self.assertNotRegex(tab("body").inner_text(), "[\x1b\u202e]")

    def test_each_screen_fits_has_contrast_and_labels_its_controls(self):
        contrast = "() => {" + (ROOT / "tests/page/contrast.js").read_text() + "}"
        for viewport, scheme in [(DESKTOP, "light"), (PHONE, "dark")]:
            tab = self.tab(viewport=viewport, color_scheme=scheme)
            for button, next_screen in [("#pasted", "#try"), ("#try", "#walk"), ("#walk", "#panes"), ("[aria-selected=true]", "#meant")]:
                tab(button).click()
                tab(next_screen).wait_for()
                self.assertEqual(tab.page.evaluate(contrast)["weak"], [])
                self.assertLessEqual(tab.page.evaluate("document.documentElement.scrollWidth"), viewport["width"])
                self.assertNotRegex(tab("body").aria_snapshot(), r'- (button|checkbox|textbox|listbox|dialog)(?! ")')


class Firefox(unittest.TestCase):
    def test_logs_give_a_report_whose_evidence_opens_the_viewer(self):
        browser = self.enterContext(firefox())
        find = functools.partial(browser.find_element, "css selector")
        browser.navigate(PAGE.as_uri())
        find("#files").send_keys("\n".join(map(str, THREE_LOGS)))
        self.assertIn("tls-peer-certificate-untrusted", find("#diagnosis-1 .field-rule").get_property("textContent"))
        find("#report .proof mark").click()
        self.assertIn(DECISIVE_TEXT, find("#viewer[open]:not(:has([aria-busy=true])) [aria-selected=true] mark").text)


unittest.main(verbosity=2)
