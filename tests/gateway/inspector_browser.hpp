// Browser: runs a headless Chromium, and controls it with the DevTools protocol over two pipes.
//
//   browser b;
//   b.open("http://" + web.address() + "/inspector");
//   b.until("document.querySelector('h1').textContent === 'node1'");
//
// Conditions are JavaScript. The page itself waits for them, so no test sleeps.
#pragma once
#include <array>
#include <boost/json.hpp>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <gtest/gtest.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

namespace gateway_test {
namespace json = boost::json;

class browser {
    pid_t pid_ = 0;
    int to_ = -1, from_ = -1;
    std::int64_t last_ = 0;
    std::string read_, session_;
    std::filesystem::path profile_;

    [[noreturn]] static void run(std::string const& program, std::string const& profile, int commands, int answers) {
        int quiet = ::open("/dev/null", O_RDWR);
        ::dup2(quiet, 0), ::dup2(quiet, 1), ::dup2(quiet, 2);
        int in = ::fcntl(commands, F_DUPFD, 10), out = ::fcntl(answers, F_DUPFD, 10);
        ::dup2(in, 3), ::dup2(out, 4); // Chromium expects the two pipes at descriptors 3 and 4
        ::close_range(5, ~0u, 0);
        std::vector<std::string> words{program,
                                       "--headless",
                                       "--remote-debugging-pipe",
                                       "--user-data-dir=" + profile,
                                       "--disable-gpu",
                                       "--disable-quic",
                                       "--no-first-run",
                                       "--disable-background-networking",
                                       "--disable-component-update",
                                       "--disable-sync",
                                       "--disable-dev-shm-usage"};
        if (::geteuid() == 0) words.push_back("--no-sandbox"); // Chromium needs this flag to run as root
        std::vector<char*> arguments;
        for (auto& w : words) arguments.push_back(w.data());
        arguments.push_back(nullptr);
        ::setpgid(0, 0);
        ::execv(arguments[0], arguments.data());
        ::_exit(127);
    }

    static std::string from_base64(std::string_view text) {
        std::string_view digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        std::string out;
        unsigned bits = 0, count = 0;
        for (char c : text.substr(0, text.find('='))) {
            bits = bits << 6 | unsigned(digits.find(c));
            count += 6;
            if (count >= 8) out += char(bits >> (count -= 8));
        }
        return out;
    }

    json::object next_message() {
        for (;;) {
            if (auto end = read_.find('\0'); end != read_.npos) {
                auto message = json::parse(read_.substr(0, end)).as_object();
                read_.erase(0, end + 1);
                return message;
            }
            pollfd ready{from_, POLLIN, 0};
            std::array<char, 65536> bytes;
            auto n = ::poll(&ready, 1, 150'000) == 1 ? ::read(from_, bytes.data(), bytes.size()) : 0;
            if (n <= 0) throw std::runtime_error("Chromium does not answer");
            read_.append(bytes.data(), std::size_t(n));
        }
    }

public:
    /// The path of Chromium; empty if it is not installed.
    static std::string program() {
        std::istringstream folders(std::getenv("PATH") ? std::getenv("PATH") : "");
        for (std::string folder; std::getline(folders, folder, ':');)
            if (::access((folder + "/chromium").c_str(), X_OK) == 0) return folder + "/chromium";
        return {};
    }

    browser() {
        auto name = (std::filesystem::temp_directory_path() / "dunlin-browser-XXXXXX").string();
        profile_ = ::mkdtemp(name.data());
        int commands[2], answers[2];
        if (::pipe2(commands, O_CLOEXEC) || ::pipe2(answers, O_CLOEXEC)) throw std::runtime_error("no pipe");
        auto chromium = program();
        pid_ = ::fork();
        if (!pid_) run(chromium, profile_, commands[0], answers[1]);
        ::close(commands[0]), ::close(answers[1]);
        to_ = commands[1], from_ = answers[0];
        auto target = call("Target.createTarget", {{"url", "about:blank"}}).at("targetId");
        session_ = call("Target.attachToTarget", {{"targetId", target}, {"flatten", true}})
                       .at("sessionId")
                       .as_string()
                       .c_str();
    }
    ~browser() {
        ::kill(-pid_, SIGKILL);
        ::waitpid(pid_, nullptr, 0);
        ::close(to_), ::close(from_);
        std::error_code ignored;
        std::filesystem::remove_all(profile_, ignored);
    }
    browser(browser const&) = delete;

    json::object call(std::string const& method, json::object parameters = {}) {
        json::object message{{"id", ++last_}, {"method", method}, {"params", std::move(parameters)}};
        if (!session_.empty()) message["sessionId"] = session_;
        auto text = json::serialize(message) + '\0';
        for (std::size_t sent = 0; sent < text.size();) {
            auto n = ::write(to_, text.data() + sent, text.size() - sent);
            if (n <= 0) throw std::runtime_error("Chromium has ended");
            sent += std::size_t(n);
        }
        for (;;) {
            auto answer = next_message();
            if (!answer.contains("id") || answer.at("id") != last_) continue; // skip events, which answer no command
            if (answer.contains("error")) throw std::runtime_error(method + ": " + json::serialize(answer.at("error")));
            return answer.at("result").as_object();
        }
    }

    json::value evaluate(std::string const& script) {
        auto answer =
            call("Runtime.evaluate", {{"expression", script}, {"awaitPromise", true}, {"returnByValue", true}});
        if (answer.contains("exceptionDetails")) throw std::runtime_error(script + ": " + json::serialize(answer));
        auto& result = answer.at("result").as_object();
        return result.contains("value") ? result.at("value") : json::value();
    }
    void open(std::string const& url) { call("Page.navigate", {{"url", url}}); }
    /// Each page that is opened from now on runs the script before its own scripts.
    void before_each_page(std::string const& script) {
        call("Page.enable");
        call("Page.addScriptToEvaluateOnNewDocument", {{"source", script}});
    }
    /// Makes the text of a date the same on every machine.
    void use_utc_and_english() {
        call("Emulation.setTimezoneOverride", {{"timezoneId", "UTC"}});
        call("Emulation.setLocaleOverride", {{"locale", "en-US"}});
    }

    /// Waits until the condition is true. If it is still false after `seconds`, fails the test and prints the page.
    void until(std::string const& condition, int seconds = 20) {
        auto script = "new Promise(done => { const end = Date.now() + " + std::to_string(seconds * 1000) +
                      "; const look = () => { let is = false; try { is = !!(" + condition +
                      ") } catch {} if (is || Date.now() > end) done(is); else setTimeout(look, 50) }; look() })";
        bool is = evaluate(script) == true;
        EXPECT_TRUE(is) << condition << "\n" << (is ? json::value() : evaluate("document.body.innerText"));
    }
    void click(std::string const& text) {
        auto found =
            "[...document.querySelectorAll('a, button')].find(e => !e.hidden && !e.disabled && e.textContent === " +
            json::serialize(json::string(text)) + ")";
        until(found);
        evaluate(found + ".click()");
    }
    void press(std::string const& key, std::string const& text = {}) {
        json::object event{{"type", "keyDown"}, {"key", key}, {"code", key}, {"text", text}};
        if (key == "Tab") event["windowsVirtualKeyCode"] = 9;
        if (key == "Enter") event["windowsVirtualKeyCode"] = 13;
        call("Input.dispatchKeyEvent", event);
        event["type"] = "keyUp";
        call("Input.dispatchKeyEvent", event);
    }
    void resize(int width, int height, bool dark = false) {
        call("Emulation.setDeviceMetricsOverride",
             {{"width", width}, {"height", height}, {"deviceScaleFactor", 1}, {"mobile", false}});
        json::array features{json::object{{"name", "prefers-color-scheme"}, {"value", dark ? "dark" : "light"}}};
        call("Emulation.setEmulatedMedia", {{"features", features}});
    }
    /// Saves a screenshot as NAME.png, if the environment variable DUNLIN_SCREENSHOTS names a folder for it.
    void picture(std::string const& name) {
        auto folder = std::getenv("DUNLIN_SCREENSHOTS");
        if (!folder) return;
        auto data = call("Page.captureScreenshot", {{"format", "png"}}).at("data").as_string();
        std::ofstream(std::string(folder) + "/" + name + ".png") << from_base64({data.data(), data.size()});
    }
};

} // namespace gateway_test
