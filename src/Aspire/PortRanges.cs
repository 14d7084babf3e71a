using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Aspire.Hosting;

/// <summary>Finds the consecutive ports that <c>akkakv dev</c> needs. Aspire allocates only single ports.</summary>
internal static class PortRanges
{
    // These lie below the ephemeral range, so no outgoing connection takes one before the cluster starts.
    private const int First = 10_000;
    private const int Count = 2_000;

    private static readonly Lock Gate = new();

    /// <summary>Advances past each result, so that two clusters of one process get different ports before either has started.</summary>
    private static int _offset = Random.Shared.Next(Count);

    public static void Validate(int? first, int count, [CallerArgumentExpression(nameof(first))] string? name = null)
    {
        if (first is not { } port) return;
        ArgumentOutOfRangeException.ThrowIfLessThan(port, 1, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, IPEndPoint.MaxPort - count + 1, name);
    }

    /// <summary>Returns the first of several consecutive free ports.</summary>
    public static int FindFree(int count)
    {
        lock (Gate)
        {
            for (var tried = 0; tried < Count; tried += count)
            {
                if (_offset + count > Count) _offset = 0;
                var first = First + _offset;
                _offset += count;
                if (Enumerable.Range(first, count).All(IsFree)) return first;
            }
        }

        throw new DistributedApplicationException(
            $"There are no {count} consecutive free ports from {First} to {First + Count - 1}. Pass httpPort and remotePort to AddAkkaKv.");
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
