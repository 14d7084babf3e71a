using System.Runtime.CompilerServices;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>A library function. It ends with one of the <c>Return</c> methods of the call.</summary>
internal delegate int NativeFunction(LuaCall call);

/// <summary>A call of a library function, with the argument checks and conversions of Lua 5.1. Indexes start at 0.</summary>
internal readonly struct LuaCall(LuaFunctionExecutionContext context)
{
    /// <summary>The maximum number of results, as in Redis.</summary>
    public const int ResultLimit = 8000;

    public ScriptRun Run { get; } = ScriptRun.Current;

    public ScriptBudget Budget => Run.Budget;

    public LuaState State => context.State;

    /// <summary>The index of the first argument on the stack.</summary>
    public int Base { get; } = context.FrameBase;

    public int Count => context.ArgumentCount;

    /// <summary>Valid until the next call into Lua.</summary>
    public ReadOnlySpan<LuaValue> Arguments => State.Stack.AsSpan().Slice(Base, Count);

    /// <summary>An argument; nil if it is missing.</summary>
    public LuaValue this[int index] => index < Count ? State.Stack[Base + index] : default;

    /// <param name="name">The name in error messages.</param>
    /// <param name="function">The implementation.</param>
    /// <param name="captured">The Lua values that the implementation keeps alive, so that <see cref="LuaHeap"/> finds them.</param>
    public static LuaFunction Define(string name, NativeFunction function, params LuaValue[] captured) =>
        new CSharpClosure(name, captured, (context, _) =>
        {
            var call = new LuaCall(context);
            call.Budget.Memory.BeginFunction();
            return new(function(call));
        });

    public bool Has(int index) => this[index].Type != LuaValueType.Nil;

    public LuaValue Any(int index) => index < Count ? this[index] : throw BadArgument(index, "value expected");

    public string Text(int index) => LuaValues.ToText(this[index]) ?? throw BadType(index, "string");

    public double Number(int index) => LuaValues.ToNumber(this[index]) ?? throw BadType(index, "number");

    /// <summary>Drops the fraction, and clamps the number so that sums and differences cannot overflow.</summary>
    public long Integer(int index) => Math.Clamp((long)Number(index), -(1L << 53), 1L << 53);

    public long Integer(int index, long fallback) => Has(index) ? Integer(index) : fallback;

    /// <summary>A table to read.</summary>
    public LuaTable Table(int index) => LuaTables.Contents(LuaValues.AsTable(this[index]) ?? throw BadType(index, "table"));

    public LuaTable WritableTable(int index)
    {
        var table = LuaValues.AsTable(this[index]) ?? throw BadType(index, "table");
        return LuaTables.IsReadOnly(table) ? throw Raise(LuaTables.ReadOnlyMessage) : table;
    }

    public LuaValue Function(int index) => this[index].Type == LuaValueType.Function ? this[index] : throw BadType(index, "function");

    /// <summary>Calls a Lua value, and returns its first result.</summary>
    public LuaValue Invoke(LuaValue function, params ReadOnlySpan<LuaValue> arguments)
    {
        var (stack, index) = (State.Stack, State.Stack.Count);
        stack.Push(function);
        stack.PushRange(arguments);
        Budget.Memory.CallbackDepth++;
        try
        {
            Run.Call(State, index);
        }
        finally
        {
            Budget.Memory.CallbackDepth--;
        }

        var result = stack.Count > index ? stack[index] : default;
        stack.PopUntil(index);
        return result;
    }

    public int Return(LuaValue result) => context.Return(result);

    [OverloadResolutionPriority(-1)]
    public int Return(params ReadOnlySpan<LuaValue> results) => context.Return(results);

    /// <summary>An error whose message starts with the position of a caller. Level 1 called this function.</summary>
    public LuaError Error(string message, int level = 1)
    {
        Budget.ReserveString(message.Length);
        return LuaError.WithPosition(State.GetCallStackFrames(), message, level);
    }

    /// <summary>An error with exactly this value.</summary>
    public LuaError Raise(LuaValue value) => LuaError.WithValue(State.GetCallStackFrames(), value);

    public LuaError BadArgument(int index, string problem) =>
        Error($"bad argument #{index + 1} to '{State.GetCurrentFrame().Function.Name}' ({problem})");

    public LuaError BadType(int index, string expected) =>
        BadArgument(index, $"{expected} expected, got {(index < Count ? LuaValues.TypeName(this[index]) : "no value")}");
}
