using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using SharpFuzz;

namespace AkkaKv.Fuzz;

/// <summary>Runs targets under AFL++, which generates inputs and sends them to a worker: an instrumented copy of this program.</summary>
/// <remarks>
/// Each target has a directory in <c>artifacts/fuzz</c>. Its <c>corpus</c> holds the seeds and the inputs that reached new code in earlier
/// runs. Its <c>findings</c> hold the inputs that failed, until someone deletes them.
/// </remarks>
internal static class AflSession
{
    public const string WorkerCommand = "worker";

    /// <summary>The time limit for one input. It also has to cover the restart of a worker that was killed.</summary>
    private const int TimeoutMilliseconds = 5000;

    private const long HeapLimitBytes = 1L << 30;

    private static readonly Dictionary<string, string> Variables = new()
    {
        // The worker is not a native program with AFL++'s own instrumentation.
        ["AFL_SKIP_BIN_CHECK"] = "1",
        ["AFL_MAP_SIZE"] = "65536",
        // Without these, AFL++ asks for changes to the CPU governor and the core dump handler, or for a core of its own.
        ["AFL_SKIP_CPUFREQ"] = "1",
        ["AFL_I_DONT_CARE_ABOUT_MISSING_CRASHES"] = "1",
        ["AFL_NO_AFFINITY"] = "1",
        ["AFL_NO_UI"] = "1",
        ["AFL_FAST_CAL"] = "1",
        // AFL++'s memory limit applies to the address space, of which .NET reserves far more than it uses.
        ["DOTNET_GCHeapHardLimit"] = HeapLimitBytes.ToString("x", CultureInfo.InvariantCulture),
        ["DOTNET_TieredPGO"] = "0",
        ["DOTNET_EnableDiagnostics"] = "0",
    };

    /// <summary>Fuzzes each target and prints a summary. Returns false if there are new findings.</summary>
    public static bool Run(IReadOnlyList<string> targets, int seconds)
    {
        var root = Path.Combine(GoldenFiles.Repository, "artifacts", "fuzz");
        // Each session has its own build, so that different targets can run in parallel.
        var build = Path.Combine(root, $"build-{Environment.ProcessId}");
        try
        {
            var worker = InstrumentedBuild.Create(build);
            return targets.Sum(target => Run(worker, target, Path.Combine(root, target), seconds)) == 0;
        }
        finally
        {
            Directory.Delete(build, recursive: true);
        }
    }

    /// <summary>Runs as the worker. SharpFuzz executes the inputs in a child process, which it restarts after a hang or a fatal error.</summary>
    public static void Serve(string target)
    {
        FuzzRunner? runner = null;
        var input = new byte[FuzzTarget.MaximumInputBytes];
        Fuzzer.OutOfProcess.Run(stream =>
        {
            runner ??= new FuzzRunner(FuzzTargets.Create(target));
            runner.Run(input.AsSpan(0, stream.ReadAtLeast(input, input.Length, throwOnEndOfStream: false)));
        });
    }

    /// <summary>Returns the number of findings.</summary>
    private static int Run(string worker, string target, string directory, int seconds)
    {
        var (corpus, findings) = (Path.Combine(directory, "corpus"), Path.Combine(directory, "findings"));
        var output = Path.Combine(directory, "afl");
        Keep(new FuzzRunner(FuzzTargets.Create(target)).Seeds, corpus);
        if (Directory.Exists(output)) Directory.Delete(output, recursive: true);

        RunAfl(Path.Combine(directory, "afl.log"),
        [
            "-i", corpus, "-o", output, "-V", $"{seconds}", "-t", $"{TimeoutMilliseconds}", "-m", "none",
            "-G", $"{FuzzTarget.MaximumInputBytes}", "--", "dotnet", worker, WorkerCommand, target,
        ]);

        var results = Path.Combine(output, "default");
        Keep(InputsIn("queue"), corpus);
        var found = Keep([.. InputsIn("crashes"), .. InputsIn("hangs")], findings);
        var statistics = File.ReadLines(Path.Combine(results, "fuzzer_stats"))
            .Select(line => line.Split(':', 2, StringSplitOptions.TrimEntries))
            .ToDictionary(pair => pair[0], pair => pair[1]);
        Console.WriteLine(
            $"{target}: {statistics["execs_done"]} executions in {statistics["run_time"]} s, {statistics["edges_found"]} edges, "
            + (found == 0 ? "no findings" : $"{found} failing inputs in {Path.GetRelativePath(".", findings)}"));
        return found;

        List<byte[]> InputsIn(string folder) => [.. Directory.GetFiles(Path.Combine(results, folder), "id*").Select(File.ReadAllBytes)];
    }

    /// <summary>Saves inputs under the hash of their content, and returns their number.</summary>
    private static int Keep(IReadOnlyList<byte[]> inputs, string directory)
    {
        Directory.CreateDirectory(directory);
        foreach (var input in inputs) File.WriteAllBytes(Path.Combine(directory, $"{System.IO.Hashing.XxHash3.HashToUInt64(input):x16}"), input);
        return inputs.Count;
    }

    private static void RunAfl(string log, string[] arguments)
    {
        var start = new ProcessStartInfo("afl-fuzz", arguments) { RedirectStandardOutput = true };
        foreach (var (name, value) in Variables) start.Environment[name] = value;
        try
        {
            using var afl = Process.Start(start)!;
            using (var file = File.Create(log)) afl.StandardOutput.BaseStream.CopyTo(file);
            afl.WaitForExit();
            if (afl.ExitCode != 0) throw new FuzzSetupException($"afl-fuzz failed with exit code {afl.ExitCode}. See {log}.");
        }
        catch (Win32Exception error)
        {
            throw new FuzzSetupException($"Cannot start afl-fuzz. Install AFL++ (Debian: afl++). {error.Message}");
        }
    }
}
