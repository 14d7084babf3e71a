using System.Diagnostics.CodeAnalysis;
using System.Threading.Tasks.Sources;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>
/// A coroutine, and the <c>coroutine</c> library. <c>yield</c> returns an incomplete task to the VM, and <c>resume</c> completes that task,
/// which continues the VM on the same thread until the next <c>yield</c>.
/// </summary>
internal sealed class LuaCoroutine(LuaState thread) : IValueTaskSource<int>
{
    private ManualResetValueTaskSourceCore<int> _resumed;
    private Status _status;
    private ValueTask<int> _body;

    /// <summary>The pending call of <c>yield</c>.</summary>
    private LuaCall? _yield;

    /// <summary>The run's depth when the coroutine was resumed.</summary>
    private int _depth;

    private enum Status
    {
        Suspended,
        Running,
        Dead,
    }

    public static LuaTable Library { get; } = LuaTables.Library(
        [
            ("create", call => call.Return(Create(call))),
            ("resume", ResumeProtected),
            ("running", call => call.Return(call.Run.Coroutines.ContainsKey(call.State) ? call.State : LuaValue.Nil)),
            ("status", GetStatus),
            ("wrap", Wrap),
        ],
        ("yield", new LuaFunction("yield", (context, _) => Yield(new LuaCall(context)))));

    int IValueTaskSource<int>.GetResult(short token) => _resumed.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _resumed.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _resumed.OnCompleted(continuation, state, token, ValueTaskSourceOnCompletedFlags.None);

    private static LuaState Create(LuaCall call)
    {
        if (!call[0].TryRead<LuaFunction>(out var body) || body is not LuaClosure) throw call.BadArgument(0, "Lua function expected");

        // A Lua thread keeps values that cannot be found, such as its last error.
        call.Budget.Memory.MeasureReachable = null;
        var created = call.State.CreateThread();
        LuaSandbox.InstallHook(created, call.Budget.HasHugeString);
        created.Stack.Push(body);
        call.Run.Coroutines[created] = new LuaCoroutine(created);
        return created;
    }

    private static LuaCoroutine Argument(LuaCall call) =>
        call[0].TryRead<LuaState>(out var state) ? call.Run.Coroutines[state] : throw call.BadArgument(0, "coroutine expected");

    private static int GetStatus(LuaCall call) => call.Return(Argument(call)._status switch
    {
        Status.Suspended => "suspended",
        Status.Running => call[0] == call.State ? "running" : "normal",
        _ => "dead",
    });

    private static int ResumeProtected(LuaCall call)
    {
        var coroutine = Argument(call);
        try
        {
            return call.Return([true, .. coroutine.Resume(call, call.Arguments[1..])]);
        }
        catch (LuaError error) when (call.Budget.StopReason is null)
        {
            return call.Return(false, error.ErrorObject);
        }
    }

    private static int Wrap(LuaCall call)
    {
        var coroutine = call.Run.Coroutines[Create(call)];
        return call.Return(LuaCall.Define("wrap", resume => resume.Return(coroutine.Resume(resume, resume.Arguments))));
    }

    private static ValueTask<int> Yield(LuaCall call)
    {
        if (!call.Run.Coroutines.TryGetValue(call.State, out var coroutine) || coroutine._depth != call.Run.Depth)
            throw call.Raise("attempt to yield across metamethod/C-call boundary");
        (coroutine._yield, coroutine._status) = (call, Status.Suspended);
        coroutine._resumed.Reset();
        return new ValueTask<int>(coroutine, coroutine._resumed.Version);
    }

    /// <summary>Returns the values that the coroutine yields or returns.</summary>
    private ReadOnlySpan<LuaValue> Resume(LuaCall call, ReadOnlySpan<LuaValue> arguments)
    {
        if (_status != Status.Suspended) throw call.Raise($"cannot resume {(_status == Status.Dead ? "dead" : "running")} coroutine");
        call.Run.Enter(call.State);
        var pending = _yield;
        (_status, _depth, _yield) = (Status.Running, call.Run.Depth, null);
        if (pending is { } yield) _resumed.SetResult(yield.Return(arguments));
        else Start(arguments);
        call.Run.Leave();

        if (_yield is { } next) return next.Arguments;
        _status = Status.Dead;
        call.Run.Finish(_body);
        return thread.Stack.AsSpan();
    }

    [SuppressMessage("Reliability", "CA2012", Justification = "The task is consumed once, when the coroutine has ended.")]
    private void Start(ReadOnlySpan<LuaValue> arguments)
    {
        thread.Stack.PushRange(arguments);
        _body = thread.CallAsync(0);
    }
}
