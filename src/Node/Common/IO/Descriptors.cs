using System.Globalization;

namespace AkkaKv.Node;

/// <summary>
/// Limits how many file descriptors connections may use, so that enough remain for the stores and for peer connections. When a .NET process
/// runs out of descriptors, it exits without an error message.
/// </summary>
/// <remarks>
/// The operating system always assigns the lowest free descriptor number. So the number of a new descriptor is a lower bound for how many
/// are open, and this class need not count them. Thread-safe.
/// </remarks>
internal sealed class Descriptors
{
    /// <summary>The descriptors that a node needs after opening its stores, for peer connections, SSTables and commit logs.</summary>
    public const int Least = 32;

    private const int LargestReserve = 1024;

    private readonly int _limit;
    private readonly Func<int> _next;
    private volatile int _reserve;
    private int _isSettled;

    /// <summary>Creates the limits of a process that has no clients yet.</summary>
    /// <param name="limit">The number of descriptors that the process may open.</param>
    /// <param name="next">Returns the number that the next descriptor would get.</param>
    public Descriptors(int limit, Func<int> next)
    {
        (_limit, _next) = (limit, next);
        _reserve = Reserved();
    }

    /// <summary>The number of descriptors that the process may open.</summary>
    public int Limit => _limit;

    /// <summary>An upper bound for the number of free descriptors.</summary>
    public int Left => Math.Max(0, _limit - _next());

    /// <summary>False if another client connection would take a descriptor that is reserved for stores and other nodes.</summary>
    public bool AllowClient => Left > _reserve;

    /// <summary>False if another node's connection would take a descriptor that is reserved for stores.</summary>
    public bool AllowPeer => Left > _reserve / 2;

    /// <summary>
    /// Recomputes the reserve from the descriptors that are free once the node has opened its own files. Only the first call has an effect.
    /// </summary>
    public void Settle()
    {
        if (Interlocked.Exchange(ref _isSettled, 1) == 0) _reserve = Reserved();
    }

    private int Reserved() => Math.Min(Left / 2, LargestReserve);

    public static Descriptors OfThisProcess() => new(LimitOfThisProcess(), NextOfThisProcess);

    /// <summary>
    /// Reads the soft limit from the lines of Linux's <c>/proc/self/limits</c>; <see cref="int.MaxValue"/> if there is no limit.
    /// </summary>
    internal static int LimitIn(IEnumerable<string> limits)
    {
        const string Name = "Max open files";
        var line = limits.FirstOrDefault(line => line.StartsWith(Name, StringComparison.Ordinal));
        var soft = line?[Name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
        return int.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var limit) ? limit : int.MaxValue;
    }

    // If the operating system does not report a limit, only the configured connection limits apply to the listeners.
    private static int LimitOfThisProcess()
    {
        try
        {
            return OperatingSystem.IsLinux() ? LimitIn(File.ReadLines("/proc/self/limits")) : int.MaxValue;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return int.MaxValue;
        }
    }

    private static int NextOfThisProcess()
    {
        if (!OperatingSystem.IsLinux()) return 0;
        try
        {
            using var any = File.OpenHandle("/dev/null");
            return (int)any.DangerousGetHandle();
        }
        catch (IOException)
        {
            return int.MaxValue;
        }
    }
}
