using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Testing;

/// <summary>
/// Reserves loopback ports that stay free until used. They lie below the ephemeral range, in a block that belongs to this test process
/// alone.
/// </summary>
public static class LoopbackPorts
{
    private const int First = 12_000;
    private const int BlockPorts = 500;
    private const int Blocks = 40;

    private static readonly Lock Gate = new();

    /// <summary>Locks the block for the lifetime of this process, so that other processes choose another.</summary>
    private static FileStream? _block;
    private static int _firstOfBlock;
    private static int _next;

    public static int Reserve() => Reserve(1);

    /// <summary>Reserves consecutive ports.</summary>
    /// <returns>The first port.</returns>
    public static int Reserve(int count)
    {
        lock (Gate)
        {
            if (_block is null) TakeBlock();
            for (var tried = 0; tried < 2 * BlockPorts; tried++)
            {
                // Wrap around: the oldest reservations are free again by now.
                if (_next + count > BlockPorts) _next = 0;
                var first = _firstOfBlock + _next;
                if (Enumerable.Range(first, count).All(IsFree))
                {
                    _next += count;
                    return first;
                }

                _next++;
            }
        }

        throw new InvalidOperationException($"There are no {count} free ports in a row from {_firstOfBlock} to {_firstOfBlock + BlockPorts - 1}.");
    }

    private static void TakeBlock()
    {
        for (var block = 0; block < Blocks; block++)
        {
            try
            {
                var name = $"akkakv-test-ports-{block.ToString(CultureInfo.InvariantCulture)}";
                _block = new FileStream(Path.Combine(Path.GetTempPath(), name), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
                _firstOfBlock = First + (block * BlockPorts);
                return;
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // Another process holds this block, or another user owns its lock file.
            }
        }

        throw new InvalidOperationException($"All {Blocks} blocks of test ports are taken.");
    }

    private static bool IsFree(int port)
    {
        try
        {
            // Do not listen. A process that another thread starts inherits the socket until its exec, and would keep the port busy.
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
