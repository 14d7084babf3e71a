using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>A Lua error. <see cref="LuaRuntimeException.ErrorObject"/> is the value that <c>pcall</c> returns.</summary>
internal sealed class LuaError(LuaValue value, int line) : LuaRuntimeException(null, value, level: 0)
{
    /// <summary>The line that the innermost Lua function was executing; 0 if it is unknown.</summary>
    public int Line => line;

    /// <summary>Creates an error with any value, which is not changed.</summary>
    public static LuaError WithValue(ReadOnlySpan<CallStackFrame> frames, LuaValue value)
    {
        var level = 1;
        while (level < frames.Length && LineAt(frames, level) == 0) level++;
        return new LuaError(value, LineAt(frames, level));
    }

    /// <summary>Creates an error whose message starts with the position of a caller: level 1 called the last frame.</summary>
    public static LuaError WithPosition(ReadOnlySpan<CallStackFrame> frames, string message, int level = 1) =>
        WithValue(frames, LineAt(frames, level) is > 0 and var line ? $"{frames[^(level + 1)].Function.Name}:{line}: {message}" : message);

    private static int LineAt(ReadOnlySpan<CallStackFrame> frames, int level)
    {
        if (level < 1 || level >= frames.Length || frames[^(level + 1)].Function is not LuaClosure caller) return 0;
        var instruction = frames[^level].CallerInstructionIndex;
        return (uint)instruction < caller.Proto.LineInfo.Length ? caller.Proto.LineInfo[instruction] : 0;
    }
}
