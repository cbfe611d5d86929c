using System.Runtime.CompilerServices;
using static OrleansKv.Redis.Lua.LuaExpression;
using static OrleansKv.Redis.Lua.LuaStatement;

namespace OrleansKv.Redis.Lua;

/// <summary>
/// Builds the syntax tree by recursive descent (reference manual 5.1, section 8). It also accepts goto, empty
/// statements and a break in the middle of a block, from Lua 5.2.
/// </summary>
internal sealed class LuaParser
{
    /// <summary>The deepest nesting of blocks and expressions, as in Lua.</summary>
    private const int Deepest = 200;

    private const int UnaryPrecedence = 7;

    private readonly LuaLexer _tokens;
    private LuaScope _scope;
    private int _depth;

    private LuaParser(string source)
    {
        _tokens = new(source);
        _scope = new(null, _tokens) { HasVarargs = true };
        _tokens.Advance();
    }

    private string Kind => _tokens.Current.Kind;

    private int Line => _tokens.LastLine;

    private bool EndsBlock => Kind is "end" or "else" or "elseif" or "until" or LuaToken.End;

    /// <exception cref="LuaException">The source has a syntax error, or is too complex.</exception>
    public static (LuaClosure Code, long Bytes) Parse(string source)
    {
        var parser = new LuaParser(source);
        var body = parser.Statements();
        parser._tokens.Expect(LuaToken.End);
        return (new(parser._scope.End([], body, null), []), parser._tokens.Allocated);
    }

    private static int PrecedenceOf(string symbol) => symbol switch
    {
        "or" => 1,
        "and" => 2,
        "<" or ">" or "<=" or ">=" or "~=" or "==" => 3,
        ".." => 4,
        "+" or "-" => 5,
        "*" or "/" or "%" => 6,
        "^" => 8,
        _ => 0,
    };

    private void Descend()
    {
        if (++_depth > Deepest || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw _tokens.Error("chunk has too many syntax levels");
    }

    private string Name() => _tokens.Expect(LuaToken.Name);

    private T[] ListOf<T>(Func<T> read)
    {
        List<T> list = [read()];
        while (_tokens.Accept(",")) list.Add(read());
        return [.. list];
    }

    private T Scoped<T>(Func<T> read)
    {
        var (locals, node) = (_scope.Locals, read());
        _scope.Locals = locals;
        return node;
    }

    private T ClosedBy<T>(string kind, LuaToken opening, T node)
    {
        _tokens.Close(kind, opening);
        return node;
    }

    /// <summary>
    /// Parses a block without closing its scope, because the condition of a repeat can still see its locals.
    /// </summary>
    private Block Statements()
    {
        Descend();
        var (statements, locals, gotos) = (new List<LuaStatement>(), _scope.Locals, _scope.OpenGotos);
        var labels = new Dictionary<string, (int Index, int Locals)>();
        while (!EndsBlock && (Kind == ";" || statements is not [.., Return]))
            if (Kind == "::")
            {
                if (!labels.TryAdd(ClosedBy("::", _tokens.Advance(), Name()), (statements.Count, _scope.Locals)))
                    throw _tokens.Error("label already defined");
            }
            else if (!_tokens.Accept(";")) statements.Add(Statement());
        _scope.Resolve(gotos, LocalsAt, locals);
        _depth--;
        return new([.. statements], labels.Count > 0 ? labels.ToDictionary(l => l.Key, l => l.Value.Index) : null);

        int? LocalsAt(string name) => !labels.TryGetValue(name, out var label) ? null
            : label.Index == statements.Count && Kind != "until" ? locals
            : label.Locals;
    }

    private LuaStatement Statement()
    {
        var first = _tokens.Current;
        if (!(Kind is "if" or "do" or "while" or "for" or "repeat" or "function" or "local" or "return" or "break"
            || (first.Text == "goto" && _tokens.Following.Kind == LuaToken.Name)))
            return CallOrAssignment();
        return _tokens.Advance().Kind switch
        {
            "if" => ClosedBy("end", first, Branches()),
            "do" => ClosedBy("end", first, Scoped(Statements)),
            "while" => Scoped(() => new Loop(Expression(), LoopBody(first), null)),
            "repeat" => Scoped(() => new Loop(null, LoopBody(first), Expression())),
            "for" => Scoped(() => For(first)),
            "function" => NamedFunction(first),
            "local" => Local(),
            "return" => new Return(EndsBlock || Kind == ";" ? [] : ListOf(Expression)),
            "break" => new Jump(_scope.Loops > 0 ? LuaJump.Break : throw _tokens.Error("no loop to break")),
            _ => new Jump(_scope.Goto(Name())),
        };
    }

    private If Branches()
    {
        var branches = new List<(LuaExpression, Block)>();
        do
        {
            var condition = Expression();
            _tokens.Expect("then");
            branches.Add((condition, Scoped(Statements)));
        }
        while (_tokens.Accept("elseif"));
        return new([.. branches], _tokens.Accept("else") ? Scoped(Statements) : null);
    }

    private Block LoopBody(LuaToken opening)
    {
        if (opening.Kind != "repeat") _tokens.Expect("do");
        _scope.Loops++;
        var body = Statements();
        _scope.Loops--;
        return ClosedBy(opening.Kind == "repeat" ? "until" : "end", opening, body);
    }

    private LuaStatement For(LuaToken opening)
    {
        var names = ListOf(Name);
        var isNumeric = names.Length == 1 && _tokens.Accept("=");
        if (!isNumeric && !_tokens.Accept("in")) throw _tokens.Error("'=' or 'in' expected");
        var (line, values) = (_tokens.Current.Line, ListOf(Expression));
        var locals = Array.ConvertAll(names, _scope.Declare);
        return !isNumeric ? new GenericFor(locals, values, line, LoopBody(opening))
            : values.Length is 2 or 3 ? new NumericFor(locals[0], values, _tokens.Current.Line, LoopBody(opening))
            : throw _tokens.Error(values.Length == 1 ? "',' expected" : "'do' expected");
    }

    private Assignment NamedFunction(LuaToken opening)
    {
        var (target, isMethod) = (Named(), false);
        while (!isMethod && (_tokens.Accept(".") || (isMethod = _tokens.Accept(":"))))
            target = new Member(target, new Constant(Name()), Line);
        return new([target], [FunctionBody(opening, isMethod)], opening.Line);
    }

    private LuaStatement Local()
    {
        if (Kind == "function")
        {
            var (opening, local) = (_tokens.Advance(), _scope.Declare(Name()));
            return new Block([new Declaration([local], []), new Assignment([local], [FunctionBody(opening)], Line)]);
        }
        var (names, values) = (ListOf(Name), _tokens.Accept("=") ? ListOf(Expression) : []);
        return new Declaration(Array.ConvertAll(names, _scope.Declare), values);
    }

    private LuaStatement CallOrAssignment()
    {
        var targets = ListOf(Suffixed);
        if (targets is [Call]) return new Declaration([], targets);
        if (!targets.All(target => target is Variable or Member)) throw _tokens.Error("syntax error");
        _tokens.Expect("=");
        return new Assignment(targets, ListOf(Expression), Line);
    }

    private Function FunctionBody(LuaToken opening, bool isMethod = false)
    {
        var outer = _scope;
        _scope = new(outer, _tokens);
        List<LuaLocal> parameters = isMethod ? [_scope.Declare("self")] : [];
        _tokens.Expect("(");
        for (var more = Kind != ")"; more && !(_scope.HasVarargs = _tokens.Accept("...")); more = _tokens.Accept(","))
            parameters.Add(_scope.Declare(Name()));
        _tokens.Expect(")");
        var arg = _scope.HasVarargs ? _scope.Declare("arg") : null;
        var function = new Function(_scope.End([.. parameters], Statements(), arg), _scope.Captured);
        _scope = outer;
        return ClosedBy("end", opening, function);
    }

    private LuaExpression Expression() => Above(0);

    /// <summary>Parses an expression, up to the first operator whose precedence is not above the given one.</summary>
    private LuaExpression Above(int lowest)
    {
        Descend();
        var left = Kind is "not" or "-" or "#" ? Prefixed(_tokens.Advance().Kind, Above(UnaryPrecedence)) : Operand();
        while (PrecedenceOf(Kind) is var precedence && precedence > lowest)
        {
            var symbol = _tokens.Advance().Kind;
            var right = Above(symbol is ".." or "^" ? precedence - 1 : precedence);
            left = symbol switch
            {
                "and" or "or" => new Logical(symbol == "and", left, right),
                ".." => new Concat(right is Concat chain ? [left, .. chain.Operands] : [left, right], Line),
                ['<' or '>' or '=' or '~', ..] => new Comparison(symbol, left, right, Line),
                _ => _scope.Fold(symbol[0], left, right) ?? (LuaExpression)new Arithmetic(symbol[0], left, right, Line),
            };
        }
        _depth--;
        return left;
    }

    private LuaExpression Prefixed(string symbol, LuaExpression operand) =>
        symbol == "-" && _scope.Fold(LuaOperators.Negate, operand, operand) is { } folded
            ? folded
            : new Unary(symbol, operand, Line);

    private LuaExpression Operand()
    {
        switch (Kind)
        {
            case LuaToken.Literal or "nil": return _scope.Literal(_tokens.Advance().Value);
            case "true" or "false": return new Constant(_tokens.Advance().Kind == "true");
            case "function": return FunctionBody(_tokens.Advance());
            case "{": return ClosedBy("}", _tokens.Advance(), Fields());
            case "..." when !_scope.HasVarargs: throw _tokens.Error("cannot use '...' outside a vararg function");
            case "...":
                _tokens.Advance();
                _scope.UsesVarargs = true;
                return new Varargs();
            default: return Suffixed();
        }
    }

    private LuaExpression Named() => Name() is var name && _scope.Find(name) is { } variable
        ? variable
        : new Member(new Globals(), new Constant(name), Line);

    private LuaExpression Bracketed(string closing) => ClosedBy(closing, _tokens.Advance(), Expression());

    private LuaExpression Suffixed()
    {
        var value = Kind switch
        {
            LuaToken.Name => Named(),
            "(" => Bracketed(")") is var inner && inner is Multiple many ? new FirstValue(many) : inner,
            _ => throw _tokens.Error("unexpected symbol"),
        };
        while (true)
            if (_tokens.Accept(".")) value = new Member(value, new Constant(Name()), Line);
            else if (Kind == "[") value = new Member(value, Bracketed("]"), Line);
            else if (_tokens.Accept(":"))
                value = CallOf(value, Name()) ?? throw _tokens.Error("function arguments expected");
            else if (CallOf(value, null) is { } call) value = call;
            else return value;
    }

    /// <returns>Null if no arguments follow.</returns>
    private Call? CallOf(LuaExpression target, string? method)
    {
        var opening = _tokens.Current;
        if (Kind == "{" || opening.Value.String is not null) return new(target, method, [Operand()], opening.Line);
        return _tokens.Accept("(")
            ? new(target, method, ClosedBy(")", opening, Kind == ")" ? [] : ListOf(Expression)), opening.Line)
            : null;
    }

    private Constructor Fields()
    {
        var fields = new List<(LuaExpression?, LuaExpression, int)>();
        for (var more = true; more && Kind != "}"; more = _tokens.Accept(",") || _tokens.Accept(";"))
        {
            var key = Kind == "[" ? Bracketed("]")
                : Kind == LuaToken.Name && _tokens.Following.Kind == "=" ? new Constant(Name())
                : null;
            if (key is not null) _tokens.Expect("=");
            fields.Add((key, Expression(), Line));
        }
        return new([.. fields]);
    }
}
