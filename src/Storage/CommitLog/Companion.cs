using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace AkkaKv.Storage;

/// <summary>
/// A helper thread that runs one action in parallel with its caller. The log thread uses it to sync a large group while inserting the
/// group's rows, and to seal a log while starting the next.
/// </summary>
/// <remarks>Supports one caller at a time.</remarks>
internal sealed class Companion : IDisposable
{
    private readonly object _gate = new();
    private readonly Thread _thread;
    private Action? _work;
    private ExceptionDispatchInfo? _failure;
    private bool _isClosed;

    public Companion(string name)
    {
        _thread = new Thread(Run) { IsBackground = true, Name = name };
        _thread.Start();
    }

    /// <summary>
    /// Runs <paramref name="background"/> on the helper thread and <paramref name="foreground"/> on this one, and waits for both. If both
    /// fail, the exception of <paramref name="background"/> is thrown.
    /// </summary>
    public void RunBoth(Action background, Action foreground)
    {
        Start(background);
        try
        {
            foreground();
        }
        finally
        {
            Await();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            Debug.Assert(_work is null);
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }

        _thread.Join();
    }

    private void Start(Action work)
    {
        lock (_gate)
        {
            _work = work;
            Monitor.PulseAll(_gate);
        }
    }

    private void Await()
    {
        ExceptionDispatchInfo? failure;
        lock (_gate)
        {
            while (_work is not null)
                Monitor.Wait(_gate);
            (failure, _failure) = (_failure, null);
        }

        failure?.Throw();
    }

    private void Run()
    {
        while (TakeWork() is { } work)
        {
            ExceptionDispatchInfo? failure = null;
            try
            {
                work();
            }
            catch (Exception thrown)
            {
                failure = ExceptionDispatchInfo.Capture(thrown);
            }

            lock (_gate)
            {
                (_work, _failure) = (null, failure);
                Monitor.PulseAll(_gate);
            }
        }
    }

    private Action? TakeWork()
    {
        lock (_gate)
        {
            while (_work is null && !_isClosed)
                Monitor.Wait(_gate);
            return _work;
        }
    }
}
