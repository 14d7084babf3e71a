using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// State that an actor shares with the other actors on its event loop. They never run at the same time, so they need no lock. Any other
/// thread sees null.
/// </summary>
internal sealed class LoopLocal<T>
    where T : class
{
    private volatile Shared? _shared;

    public T? Value
    {
        get => _shared is { Loop.IsHere: true } shared ? shared.Value : null;
        set => _shared = value is not null && EventLoop.Current is { } loop ? new Shared(loop, value) : null;
    }

    private sealed record Shared(EventLoop Loop, T Value);
}
