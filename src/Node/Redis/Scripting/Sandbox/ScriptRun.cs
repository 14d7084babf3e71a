using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>Runs a command for a script. Returns null if the script must stop instead.</summary>
internal delegate RespValue? CommandRunner(CommandArguments command);

/// <summary>
/// All state that a script can change, apart from its own Lua values. The library functions are shared between threads and keep nothing,
/// so nothing passes from one run to the next.
/// </summary>
internal sealed class ScriptRun(ScriptBudget budget, LuaTable globals, CommandRunner commands)
{
    /// <summary>Each call from a library function back into Lua uses the thread's stack. Lua 5.1 has the same limit.</summary>
    private const int DepthLimit = 200;

    private static readonly Prototype _emptyFunction = LuaCompiler.Compile("return function() end").ChildPrototypes[0];

    [ThreadStatic]
    private static ScriptRun? _current;

    /// <summary>The run on this thread. A run never moves to another thread.</summary>
    [AllowNull]
    public static ScriptRun Current
    {
        get => _current ?? throw new InvalidOperationException("No script is running on this thread.");
        set => _current = value;
    }

    public ScriptBudget Budget => budget;

    public LuaTable Globals => globals;

    public CommandRunner Commands => commands;

    /// <summary>The RESP version in which the script sees replies.</summary>
    public int Protocol { get; set; } = 2;

    /// <summary>The number of calls from library functions into Lua that are in progress.</summary>
    public int Depth { get; private set; }

    public Rand48 Random => field ??= new Rand48(System.Random.Shared.Next());

    public JsonOptions Json => field ??= new JsonOptions();

    /// <summary>The metatable that the script gave to each table; see <see cref="Metatables"/>.</summary>
    public Dictionary<LuaTable, LuaTable> Metatables => field ??= [];

    public Dictionary<LuaState, LuaCoroutine> Coroutines => field ??= [];

    /// <summary>The numbers that <c>tostring</c> shows instead of addresses.</summary>
    public Dictionary<LuaValue, int> ObjectIds => field ??= [];

    /// <summary>Values that are in use, but are not on the Lua stack.</summary>
    public Stack<LuaValue> HeldValues => field ??= [];

    /// <summary>The items of the tables that have not been converted.</summary>
    public ConditionalWeakTable<LuaTable, LazyTable> LazyTables => field ??= [];

    /// <summary>Calls the value at an index of the stack with the values above it, and replaces them all with the results.</summary>
    public void Call(LuaState state, int index)
    {
        if (state.Stack[index] is { Type: not LuaValueType.Function } callee && LuaValues.AsTable(callee)?.Metatable is null)
            throw LuaError.WithValue(state.GetCallStackFrames(), $"attempt to call a {LuaValues.TypeName(callee)} value");
        Enter(state);
        try
        {
            Finish(state.CallAsync(index));
        }
        finally
        {
            Leave();
        }
    }

    /// <summary>Like <see cref="Call"/>, but returns a Lua error instead of throwing it, unless the script has been stopped.</summary>
    public LuaError? TryCall(LuaState state, int index)
    {
        LuaError failure;
        try
        {
            Call(state, index);
            return null;
        }
        catch (LuaError error) when (budget.StopReason is null)
        {
            failure = error;
        }

        // The VM closes only the upvalues of the function that failed. A return from the same place closes those of its callers too.
        state.Stack[index] = new LuaClosure(state, _emptyFunction, globals);
        Finish(state.CallAsync(index));
        return failure;
    }

    public void Enter(LuaState state)
    {
        if (Depth == DepthLimit) throw LuaError.WithValue(state.GetCallStackFrames(), "C stack overflow");
        budget.Step(64);
        Depth++;
    }

    public void Leave() => Depth--;

    /// <summary>Ends a call of the VM, and turns any exception into a <see cref="LuaError"/>.</summary>
    public void Finish(ValueTask<int> call)
    {
        if (!call.IsCompleted) throw budget.Stop("ERR The Lua interpreter suspended the script, which changed nothing.");
        try
        {
            call.GetAwaiter().GetResult();
        }
        catch (LuaRuntimeException error) when (error is not LuaError && error.InnerException is null)
        {
            var frames = error.LuaTraceback is { } trace ? trace.StackFrames : [];
            throw LuaError.WithPosition(frames, LuaMessages.OfRuntimeError(error.ErrorObject.ToString()));
        }
        catch (Exception error) when (error is not LuaError)
        {
            // The VM's stack is full, or the VM failed. Its state cannot be trusted after that.
            throw budget.Stop($"ERR Script failed and changed nothing: {error.GetBaseException().Message}");
        }
    }
}
