using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace AkkaKv.Protocol;

/// <summary>Waits with Linux's <c>epoll</c>, whose cost does not grow with the number of sockets. An <c>eventfd</c> wakes it.</summary>
internal sealed partial class EpollPoller : ISocketPoller
{
    private const int AddSocket = 1, RemoveSocket = 2, ChangeSocket = 3;
    private const uint CanRead = 1, CanSend = 4, HasFailed = 8, HasEnded = 16;
    private const int CloseOnExec = 0x80000, NonBlocking = 0x800;
    private const int EventLimit = 64;

    /// <summary>The kernel packs <c>struct epoll_event</c> on x86-64 only.</summary>
    private static readonly int KeyOffset = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 4 : 8;
    private static readonly int EventBytes = KeyOffset + sizeof(long);

    private readonly SafeFileHandle _epoll;
    private readonly SafeFileHandle _wake;
    private readonly Dictionary<long, SocketPump> _sockets = [];
    private readonly Dictionary<SocketPump, long> _keys = [];
    private readonly byte[] _events = new byte[EventLimit * EventBytes];
    private int _eventCount;
    private long _lastKey;

    /// <summary>Creates a poller with no sockets.</summary>
    /// <exception cref="IOException">The process has no file descriptor left.</exception>
    public EpollPoller()
    {
        _epoll = Opened(Create(CloseOnExec), "epoll_create1");
        _wake = Opened(CreateEvent(0, CloseOnExec | NonBlocking), "eventfd");
        Control(AddSocket, (int)_wake.DangerousGetHandle(), CanRead, 0);
    }

    /// <inheritdoc/>
    public void Add(SocketPump socket)
    {
        // Keys are not file descriptors, because descriptors are reused: a closed socket's pending event must not reach a new socket.
        var key = ++_lastKey;
        Control(AddSocket, (int)socket.Socket.Handle, CanRead, key);
        _sockets.Add(key, socket);
        _keys.Add(socket, key);
    }

    /// <inheritdoc/>
    public void Remove(SocketPump socket)
    {
        if (!_keys.Remove(socket, out var key)) return;
        _sockets.Remove(key);
        // The kernel removes closed sockets itself.
        if (!socket.Socket.SafeHandle.IsClosed) TryControl(RemoveSocket, socket, 0, key);
    }

    /// <inheritdoc/>
    public void Watch(SocketPump socket, bool wantsRead, bool wantsWrite)
    {
        if (_keys.TryGetValue(socket, out var key))
            TryControl(ChangeSocket, socket, (wantsRead ? CanRead : 0) | (wantsWrite ? CanSend : 0), key);
    }

    /// <inheritdoc/>
    public void Wait(int milliseconds) => _eventCount = WaitFor(_epoll, ref _events[0], EventLimit, milliseconds);

    /// <inheritdoc/>
    public void Dispatch()
    {
        // The count is negative if a signal interrupted the wait.
        for (var i = 0; i < _eventCount; i++)
        {
            var one = _events.AsSpan(i * EventBytes, EventBytes);
            var (events, key) = (MemoryMarshal.Read<uint>(one), MemoryMarshal.Read<long>(one[KeyOffset..]));
            if (key == 0) ReadEvent(_wake, out _, sizeof(long));
            else if (_sockets.TryGetValue(key, out var socket))
                socket.Ready((events & (CanRead | HasFailed | HasEnded)) != 0, (events & CanSend) != 0);
        }
    }

    /// <inheritdoc/>
    public void Wake()
    {
        try
        {
            WriteEvent(_wake, 1, sizeof(long));
        }
        catch (ObjectDisposedException)
        {
            // The loop has ended.
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _epoll.Dispose();
        _wake.Dispose();
    }

    private static SafeFileHandle Opened(int descriptor, string call) =>
        descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw Failure(call);

    private static IOException Failure(string call)
    {
        var error = Marshal.GetLastPInvokeError();
        return new IOException($"{call} failed: {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    private void Control(int what, int descriptor, uint events, long key)
    {
        if (!TryControl(what, descriptor, events, key)) throw Failure("epoll_ctl");
    }

    /// <summary>Ignores failures: another thread may have closed the socket.</summary>
    private void TryControl(int what, SocketPump socket, uint events, long key) =>
        TryControl(what, (int)socket.Socket.Handle, events, key);

    private bool TryControl(int what, int descriptor, uint events, long key)
    {
        Span<byte> one = stackalloc byte[EventBytes];
        MemoryMarshal.Write(one, events);
        MemoryMarshal.Write(one[KeyOffset..], key);
        return ControlOf(_epoll, what, descriptor, ref one[0]) == 0;
    }

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int ControlOf(SafeFileHandle epoll, int what, int descriptor, ref byte @event);

    [LibraryImport("libc", EntryPoint = "epoll_wait")]
    private static partial int WaitFor(SafeFileHandle epoll, ref byte events, int limit, int milliseconds);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateEvent(uint count, int flags);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint ReadEvent(SafeFileHandle wake, out long count, nint bytes);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint WriteEvent(SafeFileHandle wake, in long count, nint bytes);
}
