using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace AkkaKv.Benchmarks;

/// <summary>
/// The TCP payload bytes and data segments that some processes have sent on each open connection. Linux keeps no such totals per process,
/// so they are read with <c>ss</c> (Debian: <c>iproute2</c>).
/// </summary>
internal sealed class SocketCounters
{
    private readonly Dictionary<string, (long Bytes, long Segments)> _connections = [];

    /// <summary>Reads the counters; null if <c>ss</c> is not installed.</summary>
    public static async Task<SocketCounters?> ReadAsync(IReadOnlyList<int> processIds, CancellationToken stop)
    {
        string text;
        try
        {
            string[] arguments = ["--tcp", "--info", "--numeric", "--processes", "--oneline", "--no-header", "state", "established"];
            using var ss = Process.Start(new ProcessStartInfo("ss", arguments) { RedirectStandardOutput = true })!;
            text = await ss.StandardOutput.ReadToEndAsync(stop);
        }
        catch (Win32Exception)
        {
            return null;
        }

        var counters = new SocketCounters();
        foreach (var line in text.Split('\n').Where(line => processIds.Contains((int)Field(line, "pid="))))
        {
            // The columns are the two queue lengths, the local address and the remote address.
            var columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            counters._connections[$"{columns[2]} {columns[3]}"] = (Field(line, "bytes_sent:"), Field(line, "data_segs_out:"));
        }

        return counters;
    }

    /// <summary>The traffic since an earlier reading. It excludes connections that have closed in the meantime.</summary>
    public (long Bytes, long Segments) Since(SocketCounters earlier) => (
        _connections.Sum(connection => connection.Value.Bytes - earlier._connections.GetValueOrDefault(connection.Key).Bytes),
        _connections.Sum(connection => connection.Value.Segments - earlier._connections.GetValueOrDefault(connection.Key).Segments));

    private static long Field(string line, string prefix) =>
        Regex.Match(line, $@"\b{prefix}(\d+)") is { Success: true } match ? long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
}
