
namespace AkkaKv.Cli;

/// <summary>
/// Selects servers round-robin. A failed server is skipped for one second, so a node that is down costs one attempt per second instead of a
/// share of all requests. If all servers have failed, the one that failed first is tried next.
/// </summary>
internal sealed class ServerSet
{
    public const string EnvironmentVariable = "AKKAKV_SERVERS";

    private static readonly TimeSpan Cooldown = TimeSpan.FromSeconds(1);

    private readonly Uri[] _servers;
    private readonly long[] _failedAt;
    private readonly TimeProvider _time;
    private int _counter = -1;

    public ServerSet(IEnumerable<Uri> servers, TimeProvider time)
    {
        _servers = [.. servers];
        _failedAt = new long[_servers.Length];
        Array.Fill(_failedAt, long.MinValue);
        _time = time;
    }

    public static IReadOnlyList<Uri> Defaults { get; } =
        [new("http://127.0.0.1:8081"), new("http://127.0.0.1:8082"), new("http://127.0.0.1:8083")];

    public int Count => _servers.Length;

    public IReadOnlyList<Uri> Servers => _servers;

    public Uri Choose()
    {
        var start = (int)((uint)Interlocked.Increment(ref _counter) % _servers.Length);
        var now = _time.GetTimestamp();
        var chosen = start;
        for (var step = 0; step < _servers.Length; step++)
        {
            var candidate = (start + step) % _servers.Length;
            var failedAt = Volatile.Read(ref _failedAt[candidate]);
            if (failedAt == long.MinValue || _time.GetElapsedTime(failedAt, now) >= Cooldown)
                return _servers[candidate];
            if (failedAt < Volatile.Read(ref _failedAt[chosen]))
                chosen = candidate;
        }

        return _servers[chosen];
    }

    public void Failed(Uri server) => Volatile.Write(ref _failedAt[Array.IndexOf(_servers, server)], _time.GetTimestamp());

    public void Succeeded(Uri server) => Volatile.Write(ref _failedAt[Array.IndexOf(_servers, server)], long.MinValue);
}
