using System.Diagnostics;
using Xunit.Abstractions;

namespace AkkaKv.Deployment.Tests;

/// <summary>A test's timeline and the output of its pods, as files in one folder.</summary>
internal sealed class ClusterLog(string folder, ITestOutputHelper output)
{
    private const int TailLines = 15;

    private readonly string _folder = Directory.CreateDirectory(folder).FullName;
    private readonly Stopwatch _elapsed = Stopwatch.StartNew();
    private readonly Lock _lock = new();

    public string FileOf(string pod) => Path.Combine(_folder, $"{pod}.log");

    public void Write(string message)
    {
        var line = $"{DateTime.UtcNow:HH:mm:ss.f} {_elapsed.Elapsed.TotalSeconds,4:F0} s  {message}";
        output.WriteLine(line);
        lock (_lock) File.AppendAllLines(Path.Combine(_folder, "timeline.txt"), [line]);
    }

    /// <summary>The last lines that each pod wrote.</summary>
    public string Tails() => string.Join('\n', Directory.EnumerateFiles(_folder, "*.log").Order(StringComparer.Ordinal)
        .SelectMany(file => File.ReadLines(file).TakeLast(TailLines).Prepend($"{Path.GetFileName(file)}:")));
}
