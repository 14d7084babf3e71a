using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Cluster.Tests;

/// <summary>A Linux network interface whose Ethernet frames this process reads and writes.</summary>
internal sealed class TapDevice : IDisposable
{
    // From linux/if_tun.h and linux/if.h: TUNSETIFF, IFF_TAP | IFF_NO_PI, and the layout of struct ifreq.
    private const nuint SetInterface = 0x400454CA;
    private const short PlainFrames = 0x1002;
    private const int RequestBytes = 40;
    private const int FlagsOffset = 16;

    private readonly FileStream _file = new("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, bufferSize: 0);
    private volatile bool _isRemoved;

    public TapDevice(string name)
    {
        Name = name;
        var request = new byte[RequestBytes];
        Encoding.ASCII.GetBytes(name, request);
        BitConverter.GetBytes(PlainFrames).CopyTo(request, FlagsOffset);
        if (Control(_file.SafeFileHandle, SetInterface, request) < 0) throw new Win32Exception();
    }

    public string Name { get; }

    /// <summary>Waits for a frame and returns its length, or 0 once the device has been disposed.</summary>
    public int Read(Span<byte> buffer)
    {
        try
        {
            return _file.Read(buffer);
        }
        catch (Exception e) when (_isRemoved && e is (IOException or ObjectDisposedException))
        {
            return 0;
        }
    }

    public void Write(ReadOnlySpan<byte> frame) => _file.Write(frame);

    public void Dispose()
    {
        _isRemoved = true;
        // Closing the file would not interrupt a read.
        Command.Succeeds("ip", "link", "del", Name);
        _file.Dispose();
    }

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(SafeFileHandle file, nuint command, byte[] argument);
}
