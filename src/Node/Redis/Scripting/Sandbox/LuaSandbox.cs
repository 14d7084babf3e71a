using System.Text;
using Lua;
using Lua.Runtime;
using Lua.Standard;

namespace AkkaKv.Node;

/// <summary>
/// Runs scripts, one at a time, on the thread that calls it. LuaCSharp provides the compiler and the VM. None of its libraries is
/// available to scripts, because they follow Lua 5.2 and have no limits; scripts see only the read-only tables that are listed here.
/// </summary>
/// <remarks>
/// Every recursion on the thread's stack has a fixed limit: the compiler, calls from library functions into Lua, patterns, JSON,
/// MessagePack and replies. A thread with <see cref="StackBytes"/> holds the deepest combination several times over.
/// </remarks>
internal sealed class LuaSandbox(ScriptSettings settings, TimeProvider time, MemoryAccount? memory = null)
{
    public const int StackBytes = 16 << 20;

    private const int InstructionsPerCheck = 32;

    /// <summary>The maximum depth of calls between Lua functions, as in Lua 5.1. They do not use the thread's stack.</summary>
    private const int FrameLimit = 20_000;

    /// <summary>After a run that allocated more, the VM is replaced so that its memory can be collected.</summary>
    private const int RetainedBytesLimit = 256 << 10;

    private static readonly LuaFunction _checkBudget = LuaCall.Define("hook", call =>
    {
        if (call.State.CallStackFrameCount > FrameLimit)
            throw call.Budget.Stop($"ERR Script changed nothing: stack overflow after {FrameLimit} nested calls.", RedisLimit.ScriptDepth);
        call.Budget.Check();
        return call.Return();
    });

    private static readonly LuaTable _rejectUnknownGlobal = LuaTables.WithField("__index", LuaCall.Define("global", call =>
        throw call.Error($"Script attempted to access nonexistent global variable '{LuaValues.ToText(call[1])}'")));

    /// <summary>LuaCSharp pools 64 execution contexts, which keep the last function that they ran alive. This overwrites them.</summary>
    private static readonly Prototype _clearPools = LuaCompiler.Compile("local function f(n) if n > 0 then pcall(f, n - 1) end end f(64)");

    private LuaState? _state;
    private volatile ScriptBudget? _running;

    /// <summary>Created on first use, because the constructor runs on the event loop and loading the interpreter is slow.</summary>
    private LuaTable Globals => field ??= CreateGlobals();

    /// <summary>Makes a Lua thread check the budget of the current run.</summary>
    public static void InstallHook(LuaState thread, bool hasHugeString) =>
        thread.SetHook(_checkBudget, "", hasHugeString ? 1 : InstructionsPerCheck);

    /// <summary>Stops the current script if it has run for at least this long. Thread-safe.</summary>
    public bool Kill(TimeSpan minimumAge)
    {
        if (_running is not { } budget || budget.Elapsed < minimumAge) return false;
        budget.Kill();
        return true;
    }

    /// <summary>Runs a script with the keys and arguments of an <c>EVAL</c> command.</summary>
    public ScriptOutcome Run(Script script, CommandArguments command, CommandRunner commands)
    {
        if (!script.TryCompile(out var function, out var compileError)) return new(compileError);
        var (state, variables) = (_state ?? CreateState(), LuaTables.Contents(Globals));
        var budget = new ScriptBudget(settings, time, memory);
        var run = new ScriptRun(budget, Globals, commands);
        budget.Memory.MeasureReachable = () =>
        {
            ClearPools();
            return LuaHeap.Measure(run, state);
        };
        budget.CreatingHugeString += () =>
        {
            foreach (var thread in run.Coroutines.Keys.Append(state)) InstallHook(thread, hasHugeString: true);
        };
        (ScriptRun.Current, _running, _state) = (run, budget, null);
        try
        {
            SetArguments(run, variables, command);
            var result = Call(run, state, function);
            run.HeldValues.Push(result);
            budget.Memory.BeginFunction();
            budget.AllowReply();
            var reply = RespConversion.ToReply(run, result);
            if (budget.Memory.AllocatedBytes <= RetainedBytesLimit && !budget.HasHugeString) _state = state;
            return new(reply);
        }
        catch (LuaError error)
        {
            var text = budget.StopReason ?? Describe(error, script);
            return new(RespValue.Error(Encoding.Latin1.GetBytes(text)).WithLimit(budget.ExceededLimit), budget.StopReason is not null);
        }
        finally
        {
            (variables["KEYS"], variables["ARGV"], _running) = (LuaValue.Nil, LuaValue.Nil, null);
            if (budget.Memory.AllocatedBytes > RetainedBytesLimit) _state = ClearPools();
            ScriptRun.Current = null;
            budget.Memory.Release();
        }
    }

    private static void SetArguments(ScriptRun run, LuaTable variables, CommandArguments command)
    {
        const int FirstKey = 3;
        var keys = ScriptCommand.DeclaredKeys(command);
        var first = FirstKey + keys;
        var bytes = CommandBudget.SizeOf(command);
        run.Budget.AllowArguments(bytes);
        variables["KEYS"] = ToArray(command, FirstKey, keys, run.Budget);
        variables["ARGV"] = bytes >= LazyArguments.MinimumBytes
            ? new LazyArguments(command, first).ToTable(run)
            : ToArray(command, first, command.Count - first, run.Budget);
    }

    private static LuaValue Call(ScriptRun run, LuaState state, Prototype function)
    {
        state.Stack.Push(new LuaClosure(state, function, run.Globals));
        run.Call(state, 0);
        var result = state.Stack.Count > 0 ? state.Stack[0] : default;
        state.Stack.PopUntil(0);
        return result;
    }

    /// <summary>Returns the new VM that it has used.</summary>
    private LuaState ClearPools()
    {
        var interrupted = ScriptRun.Current;
        var state = CreateState();
        var unlimited = settings with { TimeLimit = TimeSpan.MaxValue, MemoryLimitBytes = long.MaxValue };
        ScriptRun.Current = new ScriptRun(new ScriptBudget(unlimited, TimeProvider.System), Globals, interrupted.Commands);
        Call(ScriptRun.Current, state, _clearPools);
        ScriptRun.Current = interrupted;
        return state;
    }

    private static string Describe(LuaError error, Script script)
    {
        const int LengthLimit = 64 << 10;
        var value = error.ErrorObject;
        var message = value.Type == LuaValueType.Table
            ? LuaValues.ToText(value.Read<LuaTable>()["err"]) ?? "ERR unknown error"
            : "ERR " + (LuaValues.ToText(value) ?? (value.Type == LuaValueType.Boolean ? value.ToString() : LuaValues.TypeName(value)));
        return $"{message.AsSpan(0, Math.Min(message.Length, LengthLimit))} script: {script.Hash}, on @{Script.Name}:{error.Line}.";
    }

    private static LuaTable ToArray(CommandArguments command, int first, int count, ScriptBudget budget)
    {
        var array = LuaTables.NewArray(count, budget);
        for (var index = 0; index < count; index++) array[index + 1] = LuaValues.FromBytes(command[first + index].Span, budget);
        return array;
    }

    private static LuaTable CreateGlobals()
    {
        var globals = LuaTables.Library(
            BaseFunctions.All,
            ("_VERSION", "Lua 5.1"),
            ("redis", RedisFunctions.Library),
            ("server", RedisFunctions.Library),
            ("string", StringFunctions.Library),
            ("table", TableFunctions.Library),
            ("math", MathFunctions.Library),
            ("coroutine", LuaCoroutine.Library),
            ("bit", BitFunctions.Library),
            ("struct", StructFunctions.Library),
            ("cjson", JsonFunctions.Library),
            ("cmsgpack", MessagePackFunctions.Library));
        var variables = LuaTables.Contents(globals);
        (variables["_G"], variables.Metatable) = (globals, _rejectUnknownGlobal);
        return globals;
    }

    private static LuaState CreateState()
    {
        var state = LuaState.Create();

        // The debug library is the only public way to set the metatable of strings.
        state.Stack.PushRange("", LuaTables.WithField("__index", LuaTables.Contents(StringFunctions.Library)));
        var context = new LuaFunctionExecutionContext { State = state, ArgumentCount = 2, ReturnFrameBase = 0 };
        DebugLibrary.Instance.SetMetatable(context, CancellationToken.None).AsTask().GetAwaiter().GetResult();
        state.Stack.PopUntil(0);
        InstallHook(state, hasHugeString: false);
        return state;
    }
}
