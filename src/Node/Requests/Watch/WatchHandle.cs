using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a <see cref="WatchSubscription"/> asks of the node's watch actor.</summary>
internal enum WatchCommand
{
    /// <summary>Requests the next batch. The first read opens the watch.</summary>
    Read,
    Close,
}

/// <summary>
/// Opens watches on this node, and passes their commands to the current actor system's watch actor in batches. Thread-safe.
/// </summary>
internal sealed class WatchHandle
{
    private readonly Lock _lock = new();

    /// <summary>At most one read and one close for each subscription.</summary>
    private List<(WatchSubscription, WatchCommand)> _commands = [];
    private Action? _wake;
    private volatile int _count;
    private volatile bool _hasHandedOver;

    /// <summary>The number of open watches. Set by the actor.</summary>
    public int Count
    {
        get => _count;
        set => _count = value;
    }

    /// <inheritdoc cref="WatchHub.HasHandedOver"/>
    public bool HasHandedOver
    {
        get => _hasHandedOver;
        set => _hasHandedOver = value;
    }

    /// <summary>Creates a watch, which starts with its first read. The caller checks the user's rights.</summary>
    /// <param name="request">The key or prefix.</param>
    /// <param name="canMove">False if the caller can resume the watch only at this node.</param>
    public IWatchSubscription Open(WatchKeys request, bool canMove = true) => new WatchSubscription(this, request, canMove);

    /// <summary>Queues a command. Returns false if there is no actor.</summary>
    public bool TryPost(WatchSubscription subscription, WatchCommand command)
    {
        Action? wake;
        lock (_lock)
        {
            if (_wake is null) return false;
            _commands.Add((subscription, command));
            wake = _commands.Count == 1 ? _wake : null;
        }

        wake?.Invoke();
        return true;
    }

    /// <summary>Sets the callback that makes the actor call <see cref="Take"/>; null when the actor stops.</summary>
    public void Attach(Action? wake)
    {
        lock (_lock) _wake = wake;
    }

    /// <summary>Returns the queued commands, in exchange for an empty list.</summary>
    public List<(WatchSubscription Subscription, WatchCommand Command)> Take(List<(WatchSubscription, WatchCommand)> empty)
    {
        lock (_lock)
        {
            (var taken, _commands) = (_commands, empty);
            return taken;
        }
    }
}
