using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>
/// Replaces the instructions that LuaCSharp 0.5.8 executes without a memory bound, or with other results than Lua 5.1. Most become calls of
/// <see cref="LuaOperators"/>. Each case in <see cref="Expand"/> states its reason and has a test in <c>LuaLanguageTests</c>.
/// </summary>
/// <remarks>
/// Instructions that skip their successor are always followed by a jump or a <c>LoadBool</c>, and neither of those is expanded.
/// </remarks>
internal sealed class BytecodeRewriter
{
    /// <summary>A function and two arguments.</summary>
    private const int ScratchRegisters = 3;

    private readonly Prototype _source;
    private readonly List<LuaValue> _constants;
    private readonly Dictionary<LuaFunction, int> _operators = [];
    private readonly List<Instruction> _code = [];
    private readonly List<int> _lines = [];
    private int _line;

    private BytecodeRewriter(Prototype source) => (_source, _constants) = (source, [.. source.Constants]);

    /// <summary>The first register that the original code does not use.</summary>
    private int Scratch => _source.MaxStackSize;

    /// <exception cref="NotSupportedException">The function is too large.</exception>
    public static Prototype Rewrite(Prototype source, string name) => new BytecodeRewriter(source).Build(name);

    private Prototype Build(string name)
    {
        // Raise the top of the stack above parameters that the caller omitted. The VM pushes temporary values there.
        _line = _source.LineDefined;
        if (_source.ParameterCount > 0) Emit(OpCode.Move, _source.ParameterCount - 1, _source.ParameterCount - 1);

        var starts = new int[_source.Code.Length + 1];
        for (var index = 0; index < _source.Code.Length; index++)
        {
            (starts[index], _line) = (_code.Count, _source.LineInfo[index]);
            Expand(_source.Code[index]);
        }
        starts[^1] = _code.Count;
        RelocateJumps(starts);
        if (_constants.Count > Instruction.MaxArgBx) throw new NotSupportedException("constant table overflow");

        var children = _source.ChildPrototypes.ToArray().Select(child => Rewrite(child, name));
        var locals = _source.LocalVariables.ToArray()
            .Select(local => local with { StartPc = starts[local.StartPc], EndPc = starts[local.EndPc] });
        return new Prototype(
            name, _source.LineDefined, _source.LastLineDefined, _source.ParameterCount, Scratch + ScratchRegisters,
            _source.HasVariableArguments, [.. _constants], [.. _code], [.. children], [.. _lines], [.. locals], [.. _source.UpValues]);
    }

    private void Expand(Instruction instruction)
    {
        var (a, b, c) = (instruction.A, instruction.B, instruction.C);
        switch (instruction.OpCode)
        {
            // The VM does not limit the length of the result, and formats numbers with 17 digits.
            case OpCode.Concat:
                for (var register = c; register >= b; register--) Emit(OpCode.Move, register + 1, register);
                EmitCall(LuaOperators.Concatenate, b, arguments: c - b + 1, results: 1);
                Emit(OpCode.Move, a, b);
                break;

            // The VM scans the table, which makes t[#t + 1] = x quadratic, and it ignores items in the hash part.
            case OpCode.Len:
                Emit(OpCode.Move, Scratch + 1, b);
                EmitCall(LuaOperators.Length, Scratch, arguments: 1, results: 1);
                Emit(OpCode.Move, a, Scratch);
                break;

            // The VM uses another formula, by which -10 % 5 is negative zero.
            case OpCode.Mod:
                EmitLoad(Scratch + 1, b);
                EmitLoad(Scratch + 2, c);
                EmitCall(LuaOperators.Modulo, Scratch, arguments: 2, results: 1);
                Emit(OpCode.Move, a, Scratch);
                break;

            // Each assignment can double a table's array, so a few of them could allocate 800 MB between two checks of the budget.
            case OpCode.SetTable when !IsStringConstant(b):
                Emit(OpCode.Move, Scratch + 1, a);
                EmitAssignmentCheck(b);
                Add(instruction);
                break;

            // The assignment needs the same check. In both cases, the VM also looks up the wrong upvalue when it reports an error.
            case OpCode.SetTabUp:
                Emit(OpCode.GetUpVal, Scratch + 1, a);
                EmitAssignmentCheck(b);
                Emit(OpCode.GetUpVal, Scratch, a);
                Emit(OpCode.SetTable, Scratch, b, c);
                break;
            case OpCode.GetTabUp when _source.UpValues[b].Name != "_ENV":
                Emit(OpCode.GetUpVal, Scratch, b);
                Emit(OpCode.GetTable, a, Scratch, c);
                break;

            // The VM does not lower the top of the stack, so dead registers would follow the values of "...". A call lowers it.
            case OpCode.VarArg when b == 0:
                EmitCall(LuaOperators.Nothing, a, arguments: 0, results: 0);
                Add(instruction);
                break;

            // The VM drops the caller's frame, so an error in "return redis.call(...)" would have no line. A Return always follows.
            case OpCode.TailCall:
                Emit(OpCode.Call, a, b, 0);
                break;

            default:
                Add(instruction);
                break;
        }
    }

    private void RelocateJumps(int[] starts)
    {
        for (var index = 0; index < _source.Code.Length; index++)
        {
            var jump = _source.Code[index];
            if (jump.OpCode is not (OpCode.Jmp or OpCode.ForLoop or OpCode.ForPrep or OpCode.TForLoop)) continue;
            var distance = starts[index + 1 + jump.SBx] - (starts[index] + 1);
            if (Math.Abs(distance) > Instruction.MaxArgSBx) throw new NotSupportedException("control structure too long");
            jump.SBx = distance;
            _code[starts[index]] = jump;
        }
    }

    private bool IsStringConstant(int operand) =>
        Instruction.IsConstant(operand) && _constants[Instruction.ConstantIndex(operand)].Type == LuaValueType.String;

    /// <summary>The table must be in the second scratch register.</summary>
    private void EmitAssignmentCheck(int key)
    {
        EmitLoad(Scratch + 2, key);
        EmitCall(LuaOperators.BeforeAssignment, Scratch, arguments: 2, results: 0);
    }

    private void EmitLoad(int register, int operand)
    {
        if (Instruction.IsConstant(operand)) Add(Instruction.CreateABx(OpCode.LoadK, register, Instruction.ConstantIndex(operand)));
        else Emit(OpCode.Move, register, operand);
    }

    /// <summary>Calls a function whose arguments follow the register. The results replace the register.</summary>
    private void EmitCall(LuaFunction function, int register, int arguments, int results)
    {
        if (_operators.TryAdd(function, _constants.Count)) _constants.Add(function);
        Add(Instruction.CreateABx(OpCode.LoadK, register, _operators[function]));
        Emit(OpCode.Call, register, arguments + 1, results + 1);
    }

    private void Emit(OpCode operation, int a, int b, int c = 0) => Add(Instruction.CreateABC(operation, a, b, c));

    private void Add(Instruction instruction)
    {
        _code.Add(instruction);
        _lines.Add(_line);
    }
}
