using System.Globalization;
using System.Net;

namespace AkkaKv.Deployment.Tests;

/// <summary>The TCP sockets on which a Linux process listens. Tests that examine their own process run alone, in this collection.</summary>
[CollectionDefinition(nameof(ListeningSockets), DisableParallelization = true)]
public static class ListeningSockets
{
    internal const string Table = "/proc/net/tcp";

    private const string ListeningState = "0A";

    internal static IReadOnlyList<IPEndPoint> Of(int process)
    {
        var descriptors = Directory.EnumerateFileSystemEntries($"/proc/{process}/fd")
            .Select(path => new FileInfo(path).LinkTarget).ToHashSet();
        return
        [
            .. from table in new[] { Table, $"{Table}6" }
               where File.Exists(table)
               from line in File.ReadLines(table).Skip(1)
               let columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
               where columns[3] == ListeningState && descriptors.Contains($"socket:[{columns[9]}]")
               select EndPointOf(columns[1]),
        ];
    }

    /// <summary>The kernel prints an address as 32-bit words in the machine's byte order.</summary>
    private static IPEndPoint EndPointOf(string text)
    {
        var parts = text.Split(':');
        var words = parts[0].Chunk(8).Select(word => uint.Parse(word, NumberStyles.HexNumber, CultureInfo.InvariantCulture));
        var address = new IPAddress(words.SelectMany(BitConverter.GetBytes).ToArray());
        var port = int.Parse(parts[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return new IPEndPoint(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, port);
    }
}
